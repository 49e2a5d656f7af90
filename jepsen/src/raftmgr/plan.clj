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

(defn member-hosts [members]
  (mapv :host members))

(defn data-hosts [members]
  (->> members (remove #(= :witness (:role %))) (mapv :host)))

(def ^:private outside-roles
  "The workloads that need a plain server outside the cluster, and what that server is to the cluster."
  {:subscribe :publisher, :publish :subscriber})

(defn host-count [shape workload]
  (cond-> (count (shapes shape)) (outside-roles workload) inc))

(defn outside
  "The server outside, if the workload has one. It gets the host after the members'."
  [shape workload hosts]
  (when-let [role (outside-roles workload)]
    {:host (nth hosts (count (shapes shape))), :role role}))

(def faults
  "Each fault with its row in the plots."
  (array-map
    :kill-host :kill, :kill-postgres :kill, :kill-daemon :kill, :kill-guard :kill
    :freeze-host :freeze, :freeze-postgres :freeze, :freeze-daemon :freeze, :freeze-guard :freeze
    :partition :network, :partition-site :network, :one-way :network, :partial :network, :port :network, :loss :network
    :isolate :network
    :hang-disk :disk, :fill-disk :disk
    :switchover :operator, :member :operator, :stop-standby :operator
    :stop-then-kill :kill, :isolate-then-kill :kill))

(def ^:private preludes
  "The faults that consist of another one, and then a kill-host on the primary."
  {:stop-then-kill :stop-standby, :isolate-then-kill :isolate})

(defn parts
  "The faults by which the history shows this one."
  [fault]
  (if-let [prelude (preludes fault)] [prelude :kill-host] [fault]))

(defn end-of [fault]
  (keyword (str "end-" (name fault))))

(defn- excludes?
  "Two faults of one kind would share their end, and a disk that hangs cannot be filled. A stopped standby has no process to
  hit. A fault of two parts has its own timing."
  [one other]
  (or (= one other)
      (= :disk (faults one) (faults other))
      (and (= :stop-standby one) (not= :network (faults other)))
      (contains? preludes one)))

(defn- fits? [round fault]
  (not-any? #(or (excludes? % fault) (excludes? fault %)) round))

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
  (sort-by #(case % :kill-host 0, (:member :stop-standby) 2, 1) round))

(defn steps
  "What happens in a round. A step is a pause in seconds, [fault aim], or [end of a fault]. The aim :previous is the host that
  was the primary when the previous fault began: by now, the cluster may name none."
  [{:keys [aim] :as options} round]
  (let [seconds (fault-seconds options round)
        begin   (fn [fault] [fault (or aim (rand-nth [:primary :primary :any]))])
        end     (fn [fault] [(end-of fault)])
        kill    [:kill-host :previous]]
    (case (first round)
      :stop-then-kill    [(begin :stop-standby) (rand 1.5) kill (end :stop-standby) seconds (end :kill-host)]
      :isolate-then-kill [(begin :isolate) seconds (end :isolate) (+ 0.5 (rand 4.5)) kill seconds (end :kill-host)]
      (concat (interpose (rand 2) (map begin round)) [seconds] (map end (ending-order round))))))

(defn victims
  "The running hosts that a fault can hit."
  [fault members primary running]
  (let [data? (set (data-hosts members))]
    (case fault
      :member                                                     (remove #{primary} running)
      :stop-standby                                               (remove #{primary} (filter data? running))
      (:kill-postgres :freeze-postgres :kill-guard :freeze-guard) (filter data? running)
      running)))

(defn- apart [some others]
  (merge (zipmap some (repeat (set others))) (zipmap others (repeat (set some)))))

(defn grudge
  "For a fault of the network around victim: a map from each host to those whose packets it drops."
  [fault members victim]
  (let [all     (member-hosts members)
        others  (remove #{victim} all)
        site    (some #(when (= victim (:host %)) (:site %)) members)
        at-site (group-by #(= site (:site %)) members)]
    (case fault
      (:partition :port :loss) (apart [victim] others)
      :partition-site          (apart (map :host (at-site true)) (map :host (at-site false)))
      :isolate                 (into {} (for [host all] [host (disj (set all) host)]))
      :one-way                 (select-keys (apart [victim] others) (rand-nth [[victim] others]))
      :partial                 (apart [victim] (take (inc (rand-int (dec (count others)))) (shuffle others))))))

(defn packets
  "Which packets between such hosts the fault drops, as nftables says it."
  [fault]
  (case fault
    :port (str "tcp dport " (rand-nth [5432 7654]))
    :loss (str "numgen random mod 100 < " (rand-nth [5 20 40]))
    ""))
