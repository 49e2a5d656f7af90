(ns raftmgr.hosts
  "Commands on the hosts: over SSH, or in the namespaces of jepsen/local/hosts."
  (:require [clojure.java.io :as io]
            [clojure.java.shell :as shell]
            [clojure.string :as str]
            [jepsen.control :as c]
            [jepsen.control.core :as remote]))

(def directory
  "The suite's own, on each host."
  "/root/jepsen")

(def program
  "jepsen/local/hosts, if this process runs in its network."
  (System/getenv "JEPSEN_PROGRAM"))

(defn- local! [& arguments]
  (let [result (apply shell/sh program arguments)]
    (when-not (zero? (:exit result))
      (throw (ex-info (:err result) {:arguments arguments})))
    (:out result)))

(defrecord Namespaces [host]
  remote/Remote
  (connect [this spec]
    (local! "on" (:host spec))
    (assoc this :host (:host spec)))

  (disconnect! [_])

  (execute! [_ _ action]
    (merge action (shell/sh program "run" host "bash" "-c" (:cmd action) :in (:in action ""))))

  (upload! [_ _ local-paths remote-path _]
    (doseq [path local-paths]
      (local! "run" host "sh" "-c" "cat >\"$0\"" remote-path :in (io/file path))))

  (download! [_ _ remote-path local-path _]
    (io/copy (local! "run" host "cat" remote-path :out-enc :bytes) (io/file local-path))))

(defn remote [kind]
  (case kind
    :ssh        c/ssh
    :namespaces (->Namespaces nil)))

(defmacro on
  "Evaluates body with the session of one host."
  [test host & body]
  `(let [host# ~host]
     (c/with-session host# (get (:sessions ~test) host#) ~@body)))

(defn shell!
  "Runs a line of the shell in the suite's directory, with this input, and returns its output."
  [line input]
  (-> (c/ssh* {:cmd (str "cd " directory " && DEBIAN_FRONTEND=noninteractive " line), :in input})
      remote/throw-on-nonzero-exit
      c/just-stdout))

(defn write! [path text]
  (shell! (str "cat >" (c/escape path)) text))

(defn psql! [database & statements]
  (shell! (str "runuser -u postgres -- psql -XqAt -v ON_ERROR_STOP=1 -d " database) (str/join ";\n" statements)))

(defn major-version []
  (quot (parse-long (psql! "postgres" "SHOW server_version_num")) 10000))

(defn node!
  "Runs a verb of node.sh."
  [& arguments]
  (apply c/exec :bash (str directory "/node.sh") arguments))

(defn bring-script! []
  (c/exec :mkdir :-p directory)
  (write! "node.sh" (slurp (io/resource "node.sh"))))

(defn power-off!
  "Over SSH the host only falls silent, and loses raftmgr and PostgreSQL."
  [test]
  (case (:hosts test)
    :namespaces (local! "off" c/*host*)
    :ssh        (do (node! :drop :power "tcp dport != 22 meta l4proto tcp")
                    (node! :halt))))

(defn power-on! [test]
  (case (:hosts test)
    :namespaces (local! "on" c/*host*)
    :ssh        (do (node! :pass :power)
                    (c/exec :systemctl :start :raftmgrd))))
