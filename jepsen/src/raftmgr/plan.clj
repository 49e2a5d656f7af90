(ns raftmgr.plan
  "Shapes of clusters, the order of faults, and whom a partition cuts off. Needs no Jepsen.")

(def shapes
  "The role and the site of each host."
  {:witness [[:founder "a"] [:standby "b"] [:witness "c"]]
   :three   [[:founder "a"] [:standby "b"] [:standby "c"]]
   :sites   [[:founder "a"] [:standby "a"] [:standby "b"] [:standby "b"] [:witness "c"]]})

(defn members
  "Gives the first of the hosts their places in a shape."
  [shape hosts]
  (mapv (fn [host [role site]] {:host host, :role role, :site site}) hosts (shapes shape)))

(defn data-hosts [members]
  (->> members (remove #(= :witness (:role %))) (mapv :host)))

(def faults
  "Each fault with its row in the plots."
  (array-map
    :kill-host :kill, :kill-postgres :kill, :kill-daemon :kill, :kill-guard :kill
    :freeze-host :freeze, :freeze-postgres :freeze, :freeze-daemon :freeze, :freeze-guard :freeze
    :partition :network, :partition-site :network, :one-way :network, :partial :network, :port :network, :loss :network
    :hang-disk :disk, :fill-disk :disk
    :switchover :operator, :member :operator))

(defn end-of [fault]
  (keyword (str "end-" (name fault))))

(defn- fits?
  "A disk that hangs cannot be filled, and two faults of one kind would share their end."
  [round fault]
  (not-any? #(or (= % fault) (= :disk (faults %) (faults fault))) round))

(defn rounds
  "Endless rounds of up to size faults. Each of the chosen faults comes once before any comes again."
  [chosen size]
  (letfn [(from [waiting]
            (lazy-seq
              (let [round (reduce #(if (and (< (count %1) size) (fits? %1 %2)) (conj %1 %2) (reduced %1)) [] waiting)]
                (cons round (from (drop (count round) waiting))))))]
    (from (mapcat shuffle (repeat (vec chosen))))))

(def ^:private short-seconds 8)

(def ^:private hang-seconds
  "raftmgr waits for stall_timeout, 20 s, before it replaces a primary that hangs."
  30)

(defn fault-seconds
  "How long the faults of a round last."
  [{:keys [fault-time]} round]
  (cond fault-time                                                                  fault-time
        (some #{:freeze-postgres :freeze-daemon :hang-disk :fill-disk :port} round) hang-seconds
        :else                                                                       short-seconds))

(defn missed?
  "Whether this result of a signal says that it has reached no process."
  [result]
  (= "0 processes" result))

(defn until-hit
  "Repeats a signal that finds no process, as on a node that is being rewound. Returns the last result."
  [tries pause! send!]
  (let [result (send!)]
    (if (and (missed? result) (< 1 tries))
      (do (pause!) (recur (dec tries) pause! send!))
      result)))

(defn upgrade-round
  "How many rounds come before the major upgrade. It is early, since the restore replays only the WAL after it."
  [{:keys [upgrade-to time-limit quiet-time fault-time]}]
  (when upgrade-to
    (max 1 (quot time-limit (* 5 (+ quiet-time (or fault-time short-seconds)))))))

(defn ending-order
  "A host must be on before anything is repaired there, and a member can join only a cluster that works."
  [round]
  (sort-by #(case % :kill-host 0, :member 2, 1) round))

(defn- apart [some others]
  (merge (zipmap some (repeat (set others))) (zipmap others (repeat (set some)))))

(defn grudge
  "For a fault of the network around victim: a map from each host to those whose packets it drops."
  [fault members victim]
  (let [others  (remove #{victim} (map :host members))
        site    (some #(when (= victim (:host %)) (:site %)) members)
        at-site (group-by #(= site (:site %)) members)]
    (case fault
      (:partition :port :loss) (apart [victim] others)
      :partition-site          (apart (map :host (at-site true)) (map :host (at-site false)))
      :one-way                 (select-keys (apart [victim] others) (rand-nth [[victim] others]))
      :partial                 (apart [victim] (take (inc (rand-int (dec (count others)))) (shuffle others))))))

(defn packets
  "Which packets between such hosts the fault drops, as nftables says it."
  [fault]
  (case fault
    :port (str "tcp dport " (rand-nth [5432 7654]))
    :loss (str "numgen random mod 100 < " (rand-nth [5 20 40]))
    ""))
