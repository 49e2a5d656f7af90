(ns raftmgr.manual
  "The commands that found a cluster, as raftmgr's README prints them. Needs no Jepsen."
  (:require [clojure.string :as str]))

(def ^:private prompts
  {:founder "db1", :standby "db2", :witness "db3"})

(defn step
  "What a command is to the suite: :install, :init, :invite, :status or :other."
  [command]
  (condp #(str/starts-with? %2 %1) command
    "apt-get install"     :install
    "rmctl init"          :init
    "rmctl member invite" :invite
    "rmctl status"        :status
    :other))

(defn commands
  "The README's commands for a :founder, :standby or :witness, in a cluster whose first host is founder."
  [readme role founder]
  (let [found (->> (re-seq (re-pattern (str "(?m)^ +" (prompts role) "# (.+?)(?: +#.*)?$")) readme)
                   (map #(str/replace (second %) #"\bdb1\b" founder))
                   (remove #(= :status (step %))))
        needed (cond-> [:install :init] (= role :founder) (conj :invite))]
    (when-not (every? (set (map step found)) needed)
      (throw (ex-info (str "the README lacks a command for the " (name role)) {:needed needed, :found found})))
    found))

(defn invite
  "The README's command that invites a member of this role. A witness may have one of its own."
  [readme role]
  (let [all (filter #(= :invite (step %)) (commands readme :founder "db1"))]
    (or (first (filter #(= (= :witness role) (str/includes? % "--witness")) all))
        (first all))))

(defn confirmation
  "The option with the code that rmctl asks for."
  [output]
  (or (re-find #"--confirm=[\w-]+" output)
      (throw (ex-info "rmctl names no code" {:out output}))))

(defn asks-for-clone?
  "Whether rmctl has refused a node because its data directory is not complete."
  [message]
  (str/includes? (str message) "no complete PostgreSQL data directory"))
