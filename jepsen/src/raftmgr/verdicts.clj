(ns raftmgr.verdicts
  "Judges whether a test had any effect, and its crashes, subscription, major upgrade and restore. Needs no Jepsen."
  (:require [raftmgr.plan :as plan]))

(defn- result?
  "Only the completion of the nemesis's operation has a map."
  [f op]
  (and (= f (:f op)) (map? (:value op))))

(defn- client? [{:keys [process]}]
  (integer? process))

(defn- write?
  "Whether the cluster has acknowledged a write. A publisher outside does so whatever happens to the cluster."
  [{:keys [type f value route]}]
  (and (= :ok type)
       (not= :publisher route)
       (or (#{:add :transfer :generate} f) (and (= :txn f) (not-every? #(= :r (first %)) value)))))

(defn- fault? [{:keys [f value]}]
  (and (plan/faults f) (map? value) (not (:error value))))

(defn- missed?
  "Whether this fault's signal has reached no process."
  [{:keys [value]}]
  (plan/missed? (or (:killed value) (:stopped value))))

(def ^:private outage-ns
  "Clients that get no write acknowledged for this long have felt a fault."
  2000000000)

(defn- felt?
  "Whether this fault has interrupted the writes before its end, or moved the primary. The time after the last operation of
  a client does not count, because the clients stop at the time limit, and the fault may last longer."
  [history {:keys [f time value] :as op}]
  (let [[during after] (split-with #(not= (plan/end-of f) (:f %)) (rest (drop-while #(not= op %) history)))
        moments        (concat [time] (map :time (filter write? during)) (map :time (take-last 1 (filter client? during))))
        next-primary   (:value (second (filter #(= :await-writes (:f %)) after)))]
    (or (some (fn [[from to]] (<= outage-ns (- to from))) (partition 2 1 moments))
        (and (string? next-primary) (:primary value) (not= next-primary (:primary value))))))

(defn- idle-fills
  "The full disks that nobody has felt, since the programs had room in the files that they had already."
  [history]
  (set (filter #(and (= :fill-disk (:f %)) (fault? %) (not (felt? history %))) history)))

(defn effect
  "A test proves nothing without acknowledged writes, or if its faults have done nothing. One signal may find its server
  stopped, so each kind must hit only once. A full disk counts only if it was felt. Two faults at once, or one right after
  another, may rightly prevent each failover."
  [{:keys [faults at-once]} history]
  (let [writes    (count (filter write? history))
        idle      (idle-fills history)
        begun     (remove idle (filter fault? history))
        missed    (vec (for [[f ops] (group-by :f begun), :when (every? missed? ops)] f))
        lost?     (fn [{:keys [f value]}]
                    (and (#{:kill-host :freeze-host :partition} f) (= (:victim value) (:primary value)) (not (:sequel? value))))
        primaries (set (filter string? (concat (map (comp :primary :value) begun)
                                               (map :value (filter #(= :await-writes (:f %)) history)))))
        stayed?   (and (= 1 at-once) (some lost? begun) (< (count primaries) 2))]
    {:valid?    (and (pos? writes) (empty? missed) (not stayed?) (= (empty? faults) (empty? begun)))
     :writes    writes
     :missed    missed
     :unfelt    (count idle)
     :primaries primaries}))

(def ^:private crash
  "Matches the report of a crash by systemd, raftmgrd or PostgreSQL. The signals are ILL, ABRT, BUS, FPE and SEGV."
  #"Assertion .* failed|/(ILL|ABRT|BUS|FPE|SEGV)\b|by signal (4|6|7|8|11)\b")

(defn- aborts
  "PostgreSQL aborts on purpose when it cannot write WAL. So each PANIC about a full disk excuses one signal 6."
  [lines]
  (drop (count (filter #(re-find #"PANIC: .*No space left on device" %) lines))
        (filter #(re-find #"by signal 6\b" %) lines)))

(defn- guard-deaths
  "The guard is no child of raftmgrd, so its crash shows only as guard.down. One that was merely slow has an error first."
  [lines]
  (let [events (filter #(re-find #"\bguard\.(down|up)\b" %) lines)]
    (for [[before line] (map vector (cons "" events) events)
          :when (and (re-find #"guard\.down" line) (not (re-find #"does not react" before)) (not (re-find #"error=" line)))]
      line)))

(defn crashes
  "Valid if no log shows a crash that the faults do not explain. (lines-of host file) returns the lines of a host's log."
  [lines-of {:keys [nodes]} history]
  (let [found (for [host nodes
                    :let [daemon (lines-of host "raftmgrd.log")
                          server (lines-of host "postgresql.log")
                          ended  (filter #(and (#{:kill-guard :freeze-guard} (:f %)) (fault? %) (not (missed? %))
                                               (= host (:victim (:value %))))
                                         history)]
                    ;; raftmgrd quotes the server's log, which is judged on its own.
                    line (concat (filter #(and (re-find crash %) (not (re-find #"terminated by signal 6\b" %)))
                                         (concat daemon server))
                                 (aborts server)
                                 (drop (count ended) (guard-deaths daemon)))]
                {:node host, :line line})]
    {:valid? (empty? found), :matches (vec found)}))

(def last-row
  "The publisher commits this after all other rows. A subscription applies commits in their order."
  -1)

(defn subscription
  "Valid if the subscriber has each row of the publisher once, and no other. The :original must have the last row, so a
  subscription that has stopped is invalid even if it has all the others."
  [_ history]
  (let [read-by  (fn [f] (:value (last (filter #(and (= f (:f %)) (= :ok (:type %))) history))))
        original (read-by :original)
        copy     (read-by :copy)
        found    {:missing    (remove (set copy) original)
                  :unexpected (remove (set original) (distinct copy))
                  :duplicated (for [[row times] (frequencies copy), :when (< 1 times)] row)}]
    (cond (nil? original)                   {:valid? false, :error "the publisher has answered no read"}
          (nil? copy)                       {:valid? false, :error "the subscriber has answered no read"}
          (not-any? #{last-row} original)   {:valid? false, :error "the publisher lacks the last row"}
          (every? #{last-row} original)     {:valid? false, :error "no client has published a row"}
          :else (into {:valid?          (every? empty? (vals found))
                       :stopped?        (not-any? #{last-row} copy)
                       :published-count (count original)}
                      (for [[kind rows] found]
                        {kind (vec (take 10 (sort rows))), (keyword (str (name kind) "-count")) (count rows)})))))

(defn major-upgrade
  "Valid if each server has got the new version, with acknowledged writes and the test's faults both before and after that."
  [{:keys [upgrade-to faults]} history]
  (let [[before [done & after]] (split-with #(not (result? :major-upgrade %)) history)
        idle                    (idle-fills history)
        counted?                (every-pred fault? (complement idle))
        around                  (fn [counts?] (mapv #(count (filter counts? %)) [before after]))]
    (assoc (:value done {:error "the test has ended before the upgrade"})
           :writes-around (around write?)
           :faults-around (around counted?)
           :valid?        (and (= #{upgrade-to} (set (vals (:versions (:value done)))))
                               (every? pos? (around write?))
                               (or (empty? faults) (every? pos? (around counted?)))))))

(defn restore
  "Valid if the restored cluster answers exactly as the lost one did at its final read."
  [_ history]
  (let [read-with (fn [mark] (:value (last (filter #(and (mark %) (= :ok (:type %))) history))))
        final     (read-with :final?)
        restored  (read-with :restored?)
        done      (:value (last (filter #(result? :restore %) history)) {:error "no restore was made"})
        lost      (remove (set restored) final)]
    (cond (:error done)   (assoc done :valid? false)
          (empty? final)  {:valid? false, :error "the final read has found nothing"}
          (nil? restored) {:valid? false, :error "the restored cluster has answered no read"}
          :else           {:valid?     (= final restored)
                           :read-count (count final)
                           :lost-count (count lost)
                           :lost       (vec (take 10 lost))
                           :unexpected (vec (take 10 (remove (set final) restored)))})))
