(ns raftmgr.changes
  "The major upgrade and the restore, with the commands of docs/upgrading.md and docs/backups.md."
  (:require [clojure.tools.logging :refer [info]]
            [jepsen.control :as c]
            [raftmgr.db :as db]
            [raftmgr.hosts :as hosts :refer [node! on psql!]]
            [raftmgr.manual :as manual]
            [raftmgr.plan :as plan]))

(defn- rmctl! [& arguments]
  (info (hosts/shell! (str "timeout 600 rmctl " (c/escape arguments) " 2>&1") "")))

(defn- refusal
  "What rmctl says to a command that is meant to fail."
  [arguments]
  (:out (c/ssh* {:cmd (str "timeout 600 rmctl " (c/escape arguments) " 2>&1")})))

(defn- on-servers [test f]
  (c/on-nodes test (plan/data-hosts (:members test)) (fn [_ _] (f))))

(defn upgrade!
  "Waits until the cluster is whole, and then has one try. Returns the version of each server."
  [test]
  (on test (rand-nth (plan/data-hosts (:members test)))
    (db/await-whole! 120)
    (rmctl! :upgrade :--to (:upgrade-to test))
    (db/await-whole! 120)
    (db/check-fence! test)
    (db/back-up! test)
    (rmctl! :upgrade :--finish))
  {:versions (on-servers test hosts/major-version)})

(defn- await-archive! []
  (psql! "postgres" "SELECT pg_switch_wal()")
  (db/patiently 120 #(when-let [left (not-empty (psql! "postgres" "SELECT name FROM pg_ls_archive_statusdir() WHERE name ~ 'ready$'"))]
                       (throw (ex-info "the archive lacks WAL" {:out (str "not archived: " left)})))))

(defn restore!
  "All nodes lose their data first. Otherwise rmctl restore would take from a node's pg_wal what the archive lacks.
  With :incomplete, rmctl must call the copy incomplete, and is told to take it all the same."
  [test]
  (on test (db/await-primary test) (await-archive!))
  (on-servers test #(node! :halt))
  (on-servers test #(node! :lose-data))
  (on-servers test #(c/exec :systemctl :start :raftmgrd))
  (on test (rand-nth (plan/data-hosts (:members test)))
    (let [order  [:restore :--to :latest :--backup (str (:archive test) "/backups")]
          commit (cond-> [:restore :--commit] (:incomplete test) (conj :--accept-incomplete))]
      (db/patiently 60 #(apply rmctl! (conj order :--dry-run)))
      (if (:incomplete test)
        (let [said (refusal order)]
          (when-not (re-find #"has an incomplete copy" said)
            (throw (ex-info "rmctl does not call the copy incomplete" {:out said}))))
        (apply rmctl! order))
      (apply rmctl! (conj commit (manual/confirmation (refusal commit)))))
    (db/await-whole! 120)
    {:host c/*host*}))
