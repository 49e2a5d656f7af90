(ns raftmgr.db
  "Installs the package, and founds the cluster with the README's commands."
  (:require [clojure.string :as str]
            [clojure.tools.logging :refer [info]]
            [jepsen.control :as c]
            [jepsen.db :as db]
            [jepsen.util :as util]
            [raftmgr.hosts :as hosts :refer [psql!]]
            [raftmgr.manual :as manual]
            [raftmgr.plan :as plan]
            [raftmgr.routes :as routes]
            [raftmgr.status :as status]
            [raftmgr.subscription :as subscription]))

(defn status
  "rmctl status on this host, as :exit and :out."
  []
  (select-keys (c/ssh* {:cmd "timeout 2 rmctl status 2>&1"}) [:exit :out]))

(defn primary
  "The primary, according to the first member that knows one, or the first of these hosts."
  ([test]
   (primary test (plan/member-hosts (:members test))))
  ([test asked]
   (some #(status/primary (:out (hosts/on test % (c/ssh* {:cmd "timeout 2 rmctl status --json"}))))
         (shuffle asked))))

(defn patiently
  "Repeats f until it throws nothing, for up to so many seconds."
  [seconds f]
  (util/await-fn f {:timeout (* 1000 seconds), :retry-interval 1000, :log-interval (* 1000 seconds)}))

(defn await-primary [test]
  (patiently 30 #(or (primary test) (throw (ex-info "there is no primary" {})))))

(defn await-whole!
  "Returns this host's status, as soon as it shows no problem."
  [seconds]
  (patiently seconds #(c/exec :timeout 5 :rmctl :status)))

(defn upload-package!
  "The README installs ./raftmgr_*.deb, so the file gets such a name, whatever its own is."
  [path]
  (hosts/shell! "rm -f raftmgr_*.deb" "")
  (c/upload path (str hosts/directory "/raftmgr_tested.deb")))

(defn- commands [test member]
  (manual/commands (slurp (:readme test)) (:role member) (first (:nodes test))))

(defn- settings [test member]
  (cond-> {}
    (= :sites (:shape test))       (assoc :location (:site member), :synchronous_locations "other")
    (not= :witness (:role member)) (merge (routes/settings test) {:durability (name (:durability test))})
    ;; With the module, the default of rmctl init stays. Release 0.1.0 has no such setting.
    (not (or (:fence test) (:upgrade-from test))) (assoc :fence_module "off")
    true                           (merge (:set test))))

(defn- invite! [test role]
  (str (hosts/shell! (manual/invite (slurp (:readme test)) role) "") "\n"))

(defn- join!
  "Runs a member's commands after the installation."
  [test member invitation]
  (doseq [command (remove (comp #{:install :invite} manual/step) (commands test member))]
    (info (str (:host member) "# " command))
    (hosts/shell! command invitation)
    (when (= :init (manual/step command))
      (apply hosts/node! :configure (mapcat identity (settings test member)))
      (when (:pgbouncer (settings test member))
        (routes/allow-console!)))))

(defn- clone! [source]
  (c/exec :systemctl :stop :raftmgrd)
  (try (c/exec :rmctl :standby :clone :--force :-h source)
       (finally (c/exec :systemctl :start :raftmgrd))))

(defn readmit!
  "Lets a removed node join again. One that lacks the secret needs a new invitation, and one that was removed in the middle of a
  rewind needs a clone. A removal that has reported an error may have happened all the same, so this is also called for nodes
  that are still members."
  [test host]
  (let [leading  (or (primary test) (throw (ex-info "there is no primary" {})))
        kind     (if (some #{host} (plan/data-hosts (:members test))) "standby" "witness")
        register #(hosts/on test host (hosts/shell! (str "timeout 30 rmctl " kind " register --force" %1) %2))
        admit    #(try (register "" "")
                       (catch Exception _
                         (register " --join" (hosts/on test leading (invite! test (keyword kind))))))]
    (when (not= host leading)
      (try (admit)
           (catch Exception e
             (when-not (manual/asks-for-clone? (:err (ex-data e)))
               (throw e))
             (info host "has no complete data directory, and is cloned")
             (hosts/on test host (clone! leading))
             (admit))))))

(def ^:private rule (str "host shop app," subscription/user " samenet scram-sha-256"))

(defn- allow-in-file! []
  (hosts/shell! (str "cat >>" (psql! "postgres" "SHOW hba_file")) (str rule "\n"))
  (psql! "postgres" "SELECT pg_reload_conf()"))

(defn- create-application!
  "No standby answers a serializable transaction. So a client that gets an answer has it from a primary."
  [schema]
  (psql! "postgres"
         (str "CREATE ROLE app LOGIN PASSWORD '" routes/password "'")
         "ALTER ROLE app SET default_transaction_isolation = serializable"
         "CREATE DATABASE shop OWNER app")
  (apply psql! "shop" "SET ROLE app" schema))

(defn check-fence!
  "A test must not pass, or fail, with another fence than it claims."
  [test]
  (doseq [host (plan/data-hosts (:members test))]
    (let [shown (hosts/on test host (patiently 30 #(psql! "postgres" "SELECT current_setting('raftmgr.fence', true)")))]
      (when (not= (:fence test) (str/starts-with? shown "on"))
        (throw (ex-info (str "raftmgr.fence is '" shown "' on " host) {:fence (:fence test)}))))))

(defn back-up! [test]
  (when (:archive test)
    (hosts/on test (await-primary test) (hosts/node! :back-up (:archive test)))))

(defn- found! [test]
  (let [[founder & others] (:members test)]
    (join! test founder "")
    (create-application! (:schema test))
    ;; Release 0.1.0 has no rmctl hba. Its clones copy the file.
    (if (:upgrade-from test)
      (allow-in-file!)
      (patiently 30 #(c/exec :rmctl :hba :add rule)))
    ;; This loads the fence module, and leaves every server in raftmgr's unit.
    (patiently 60 #(c/exec :rmctl :restart))
    (doseq [member others, :let [invitation (invite! test (:role member))]]
      (hosts/on test (:host member) (join! test member invitation)))
    (routes/start-proxies! test)
    (info (str "\n" (await-whole! 120)))
    (check-fence! test)
    (when (:outside test)
      (subscription/create! test (await-primary test)))
    (back-up! test)
    (deliver (:dsn test) (c/exec :rmctl :dsn :--jdbc :-U :app :-d :shop))))

(defn- create-server! [test]
  (hosts/node! :create-server (or (:postgres test) (hosts/node! :newest-version (:upgrade-to test)))))

(defn- set-up-member! [test member]
  (when (not= :witness (:role member))
    (create-server! test)
    (when (= :subscriber (:role (:outside test)))
      (hosts/node! :allow-decoding))
    (when (:archive test)
      (hosts/node! :archive-to (:archive test) (:archive-command test))))
  (upload-package! (or (:upgrade-from test) (:package test)))
  (doseq [command (commands test member), :when (= :install (manual/step command))]
    (hosts/shell! command "")))

(defn- set-up-outside!
  "A plain server, without raftmgr."
  [test]
  (create-server! test)
  (when (= :publisher (:role (:outside test)))
    (hosts/node! :allow-decoding))
  (hosts/node! :listen)
  (create-application! (:outside-schema test))
  (allow-in-file!))

(defrecord Cluster []
  db/DB
  (setup! [_ test host]
    (hosts/node! :prepare)
    (if-let [member (first (filter #(= host (:host %)) (:members test)))]
      (set-up-member! test member)
      (set-up-outside! test)))

  (teardown! [_ _ _]
    (hosts/bring-script!)
    (hosts/node! :wipe))

  db/Primary
  (setup-primary! [_ test _]
    (found! test))

  (primaries [_ test]
    (remove nil? [(primary test)]))

  db/LogFiles
  (log-files [_ _ _]
    (hosts/node! :collect-logs)
    (into {} (for [file ["raftmgrd.log" "postgresql.log" "pgbouncer.log"]] [(str hosts/directory "/" file) file]))))
