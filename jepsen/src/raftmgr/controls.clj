(ns raftmgr.controls
  "Tests that must find an anomaly. Each gives up one protection, and so shows that the suite would notice its failure.
  Needs no Jepsen.")

(defn- lost? [results]
  (pos? (get-in results [:workload :durable :lost-count] 0)))

(defn- stale?
  "Only the order in real time is broken, and nothing is lost. If its search for the cycle with a single stale read takes
  too long, Elle names one with several."
  [results]
  (let [{:keys [elle durable]} (:workload results)]
    (and (true? (:valid? durable))
         (boolean (some #{:G-single-realtime :G-single-item-realtime :G-nonadjacent-item-realtime}
                        (:anomaly-types elle))))))

(def all
  {:async  {:expected "acknowledged appends are lost"
            :found?   lost?
            :options  {:workload :append, :durability :async, :faults [:partition]
                       ;; This keeps the long lease: a primary that is cut off acknowledges for 2 s, and not for 0.6 s.
                       :set      {:fence_module_grace "0"}}}
   :thaw   {:expected "a thawed primary answers stale reads"
            :found?   stale?
            :options  {:workload :append, :fence false, :model :strict-serializable, :faults [:freeze-host]}}
   :cancel {:expected "an insert that was repeated after a cancel is lost"
            :found?   lost?
            :options  {:workload :repeat, :fence false, :faults [:partition]}}
   :archive {:expected "the restore lacks what archive_command has thrown away"
             :checker  :restore
             :found?   #(and (pos? (get-in % [:restore :lost-count] 0)) (true? (get-in % [:workload :durable :valid?])))
             :options  {:workload :ledger, :faults [], :time-limit 15, :restore true
                        :archive-command "/bin/true", :incomplete true}}})

(defn other-failures
  "Returns the checkers that have not passed, apart from the one that this control must fail."
  [control results]
  (for [[checker result] (dissoc results (:checker (all control) :workload))
        :when (and (map? result) (not (true? (:valid? result))))]
    checker))

(defn options [control]
  (merge {:aim :primary, :at-once 1, :restore false} (:options (all control))))
