(ns raftmgr.nemesis
  "Brings the faults of raftmgr.plan about, and ends them. It repairs only what it has broken: the cluster must recover by itself."
  (:require [clojure.string :as str]
            [jepsen.checker :as checker]
            [jepsen.control :as c]
            [jepsen.generator :as gen]
            [jepsen.history :as h]
            [jepsen.nemesis :as nemesis]
            [raftmgr.changes :as changes]
            [raftmgr.db :as db]
            [raftmgr.hosts :as hosts :refer [node! on]]
            [raftmgr.plan :as plan])
  (:import (java.net InetAddress)))

(def ^:private programs
  {"postgres" "postgres", "daemon" "raftmgrd", "guard" "raftmgr-guard"})

(defn- program [fault]
  (programs (second (str/split (name fault) #"-"))))

(defn- hit! [signal fault]
  (plan/until-hit 30 #(Thread/sleep 1000) #(node! :signal signal (program fault))))

(defn- table [fault]
  (str/replace (name fault) "-" "_"))

(defn- cut! [test fault victim running]
  (let [grudge  (select-keys (plan/grudge fault (:members test) victim) running)
        packets (plan/packets fault)
        address #(.getHostAddress (InetAddress/getByName %))]
    (c/on-nodes test (keys grudge)
                (fn [_ host]
                  (apply node! :drop (table fault) (for [peer (grudge host)] (str "ip saddr " (address peer) " " packets)))))
    {:grudge grudge, :packets packets}))

(defn- rmctl!
  "On this host, or on another one if this is the witness: an untrusted one gives no orders."
  [test running & arguments]
  (on test (some (set (plan/data-hosts (:members test))) (cons c/*host* running))
    (apply c/exec :timeout 30 :rmctl arguments))
  nil)

(defn- service! [action]
  (c/exec :timeout 60 :rmctl :node :service (str "--action=" (name action)))
  nil)

(defn- start-standby!
  "rmctl waits until PostgreSQL answers. A standby that was stopped during a rewind cannot do so while its primary is off."
  [host-off?]
  (if host-off?
    (c/exec :systemctl :start :raftmgrd)
    (service! :start)))

(defn- begin!
  "Runs with the victim's session. Returns what the history should say, and what end! needs."
  [test fault victim running]
  (case fault
    :kill-host                                     (do (hosts/power-off! test) nil)
    (:kill-postgres :kill-daemon :kill-guard)       {:killed (hit! :KILL fault)}
    (:freeze-postgres :freeze-daemon :freeze-guard) {:stopped (hit! :STOP fault)}
    :freeze-host                                   (do (node! :freeze) nil)
    (:hang-disk :fill-disk) (let [data? (some #{victim} (plan/data-hosts (:members test)))
                                  disk  (if data? (rand-nth [:postgresql :postgresql :raftmgr]) :raftmgr)
                                  wal   (not-empty (node! fault disk))]
                              (cond-> {:disk disk} wal (assoc :wal wal)))
    :switchover                                    (rmctl! test running :propose-switchover)
    :member                                        (rmctl! test running :member :remove victim)
    :stop-standby                                  (service! :stop)
    (cut! test fault victim running)))

(defn- end! [test fault {:keys [victim disk grudge]} active]
  (case fault
    :kill-host                                            (hosts/power-on! test)
    (:kill-postgres :kill-daemon :kill-guard :switchover) nil
    (:freeze-postgres :freeze-daemon :freeze-guard)       (node! :signal :CONT (program fault))
    :freeze-host                                          (node! :thaw-server-first)
    (:hang-disk :fill-disk)                               (some->> disk (node! :free-disk))
    :member                                               (db/patiently 60 #(db/readmit! test victim))
    :stop-standby                                         (start-standby! (contains? active :kill-host))
    (c/on-nodes test (keys grudge) (fn [_ _] (node! :pass (table fault))))))

(defn- choose
  "The victim among the running hosts. A fault aims at :any host, or else at the primary."
  [test fault aim primary running]
  (let [possible (plan/victims fault (:members test) primary running)]
    (or (when (not= :any aim) (some #{primary} possible))
        (rand-nth possible))))

(defn- upgrade!
  "Installs the new package on one more host, the primary last."
  [test upgraded]
  (let [primary (db/primary test)]
    (when-let [host (first (sort-by #(= primary %) (remove @upgraded (reverse (plan/member-hosts (:members test))))))]
      (on test host
        (db/upload-package! (:package test))
        (hosts/shell! "apt-get install -y ./raftmgr_*.deb" ""))
      (swap! upgraded conj host)
      host)))

(defn- await-whole [test]
  (on test (first (:nodes test))
    (try {:whole? true, :status (db/await-whole! 120)}
         (catch Exception _ {:whole? false, :status (:out (db/status))}))))

(defn- await-copies
  "A failover never waits for a logical slot, and a standby that was rewound needs a new copy of it. So the next fault waits, as
  a careful operator would."
  [test]
  (db/patiently 120 #(on test (db/await-primary test) (c/exec :timeout 5 :rmctl :status :--survivable)))
  nil)

(defn- tolerantly
  "An operator's command may be refused while another fault lasts. The history says so."
  [f]
  (try (f)
       (catch Exception e
         (let [{:keys [out err]} (ex-data (or (ex-cause e) e))]
           {:error (or (not-empty (str/trim (str out err))) (ex-message e))}))))

(defn nemesis []
  (let [active   (atom {})
        upgraded (atom #{})
        previous (atom nil)
        ended-by (into {} (for [fault (keys plan/faults)] [(plan/end-of fault) fault]))
        begin    (fn [test fault aim]
                   (let [running (remove #{(:victim (:kill-host @active))} (plan/member-hosts (:members test)))
                         sequel? (= :previous aim)
                         primary (or (when sequel? @previous) (some :primary (vals @active)) (db/primary test running))
                         victim  (choose test fault aim primary running)
                         done    (merge {:victim victim, :primary primary}
                                        (when sequel? {:sequel? true})
                                        (tolerantly #(on test victim (begin! test fault victim running))))]
                     (reset! previous primary)
                     (swap! active assoc fault done)
                     done))
        end      (fn [test fault]
                   (when-let [begun (@active fault)]
                     (swap! active dissoc fault)
                     (let [result (tolerantly #(on test (:victim begun) (end! test fault begun @active)))]
                       (merge (select-keys begun [:victim]) (when (:error result) result)))))]
    (reify nemesis/Nemesis
      (setup! [this _] this)

      (invoke! [_ test {:keys [f value] :as op}]
        (assoc op :value (cond (plan/faults f)      (begin test f value)
                               (ended-by f)         (end test (ended-by f))
                               (= f :upgrade)       (tolerantly #(upgrade! test upgraded))
                               (= f :major-upgrade) (tolerantly #(changes/upgrade! test))
                               (= f :restore)       (tolerantly #(changes/restore! test))
                               (= f :await-writes)  (tolerantly #(db/await-primary test))
                               (= f :await-copies)  (tolerantly #(await-copies test))
                               (= f :await-whole)   (await-whole test))))

      (teardown! [_ test]
        (run! (partial end test) (plan/ending-order (keys @active)))))))

(defn- op
  ([f] (op f nil))
  ([f value] {:type :info, :f f, :value value}))

(defn generator
  "Rounds: some quiet seconds, the faults, their end, and the wait for a primary."
  [{:keys [faults at-once quiet-time upgrade-from outside] :as options}]
  (for [[number round] (map-indexed vector (if (seq faults) (plan/rounds faults at-once) (repeat [])))]
    [(gen/sleep quiet-time)
     (when upgrade-from (op :upgrade))
     (when (= number (plan/upgrade-round options)) [(op :major-upgrade) (gen/sleep quiet-time)])
     (when (= :subscriber (:role outside)) (op :await-copies))
     (for [step (plan/steps options round)]
       (if (number? step) (gen/sleep step) (apply op step)))
     (op :await-writes)]))

;; limited is Jepsen's time limit around a generator. Both events of the upgrade move its cutoff.
(defrecord Stopwatch [limited left]
  gen/Generator
  (op [this test context]
    (when-let [[next-op limited] (gen/op limited test context)]
      [next-op (assoc this :limited limited)]))

  (update [_ test context {:keys [f time] :as event}]
    (let [limited (gen/update limited test context event)]
      (cond (not= :major-upgrade f) (Stopwatch. limited left)
            left                    (Stopwatch. (assoc limited :cutoff (+ time left)) nil)
            :else                   (Stopwatch. (assoc limited :cutoff Long/MAX_VALUE) (- (:cutoff limited) time))))))

(defn time-limit
  "The major upgrade does not count: on a slow machine it would leave no time for faults."
  [seconds generator]
  (->Stopwatch (gen/time-limit seconds generator) nil))

(defn final-generator [{:keys [faults upgrade-from members]}]
  [(map (comp op plan/end-of) (plan/ending-order (distinct (mapcat plan/parts faults))))
   (when upgrade-from (repeat (count members) (op :upgrade)))
   (op :await-whole)])

(def plot
  (for [[row color] {:kill "#E9A4A0", :freeze "#A0B1E9", :network "#E9DCA0", :disk "#C9A0E9", :operator "#A0E9B6"}
        :let [faults (filter #(= row (plan/faults %)) (keys plan/faults))]]
    {:name  (name row)
     :color color
     :start (set faults)
     :stop  (set (map plan/end-of faults))
     :fs    (when (= :operator row) #{:upgrade :major-upgrade :restore})}))

(defn recovery
  "Valid if the cluster was whole again at the end, and if each fault could be brought about. Only rmctl may refuse."
  []
  (reify checker/Checker
    (check [_ _ history _]
      (let [done    (filter (comp map? :value) (remove h/client-op? history))
            end     (:value (last (filter #(= :await-whole (:f %)) done)))
            errors  (filter (comp :error :value) done)
            botched (remove (comp #{:switchover :member :stop-standby :await-writes} :f) errors)]
        {:valid?  (cond (not (:whole? end)) false, (seq botched) :unknown, :else true)
         :faults  (frequencies (filter plan/faults (map :f (remove (comp :error :value) done))))
         :errors  (mapv #(select-keys % [:f :value]) errors)
         :status  (some-> (:status end) str/split-lines)}))))
