(ns raftmgr.workloads
  "Each workload has a :schema, a function to :perform operations, and a :checker. Its generators are :mixed for the clients that
  write, :read for the pinned readers, if it has any, and :final for the last read. A read is one statement: a replaced primary
  may have only a moment to answer it."
  (:require [clojure.string :as str]
            [jepsen.checker :as checker]
            [jepsen.generator :as gen]
            [jepsen.history :as h]
            [jepsen.tests.bank :as bank]
            [jepsen.tests.cycle.append :as append]
            [jepsen.tests.cycle.wr :as wr]
            [raftmgr.client :as client :refer [query]]
            [raftmgr.verdicts :as verdicts]))

(defn judged-by
  "Makes a checker of a function of raftmgr.verdicts."
  [verdict]
  (reify checker/Checker
    (check [_ test history _]
      (verdict test history))))

(defn- durable
  "Jepsen's checker for sets, on the numbers that (written op) gives for each write, and (found op) for the final read."
  [written found]
  (reify checker/Checker
    (check [_ test history options]
      (let [as-set (fn [op]
                     (let [same (select-keys op [:type :process :time])]
                       (cond (not (:final? op)) (map #(assoc same :f :add, :value %) (written op))
                             (h/ok? op)         [(assoc same :f :read, :value (found op))])))]
        (-> (checker/check (checker/set) test (h/history (vec (mapcat as-set (h/client-ops history)))) options)
            (dissoc :ok :recovered))))))

(defn- strict? [options]
  (= :strict-serializable (:model options)))

;; --- transactions on keys, for Elle

(def ^:private writes-per-key 32)

(defn- read-keys [session decode reads]
  (let [rows (into {} (query session "SELECT k, v FROM cells WHERE k = ANY (?)" (long-array (map second reads))))]
    (mapv (fn [[_ k]] [:r k (some-> (rows k) decode)]) reads)))

(defn- keyed
  "upsert writes a value to a key. The pinned readers ask for the keys that were written last."
  [elle-test upsert decode]
  (let [highest (atom 0)
        newest  (atom [0])
        reads   (fn [ks] {:f :txn, :value (mapv (fn [k] [:r k nil]) ks)})]
    {:schema  ["CREATE TABLE cells (k bigint PRIMARY KEY, v text NOT NULL)"]
     :mixed   (:generator elle-test)
     :read    #(reads @newest)
     :final   #(reads (range (inc @highest)))
     :checker (:checker elle-test)
     :perform (fn [session {steps :value, :as op}]
                (if-let [written (seq (for [[f k] steps, :when (not= :r f)] k))]
                  (let [_    (swap! highest #(apply max % written))
                        step (fn [[f k v :as step]]
                               (if (= :r f)
                                 (first (read-keys session decode [step]))
                                 (do (query session upsert k (str v)) step)))
                        done (client/transaction session op #(mapv step steps))]
                    (swap! newest #(vec (take 3 (distinct (concat written %)))))
                    done)
                  (assoc op :type :ok, :value (read-keys session decode steps))))}))

(defn- elle-options [options]
  {:key-count 6, :max-txn-length 4, :max-writes-per-key writes-per-key, :consistency-models [(:model options)]})

(defn list-append
  "Elle sees a lost append only if somebody has read it. So the final read is also held against all acknowledged appends."
  [options]
  (let [number (fn [k v] (+ (* 1000 k) v))]
    (-> (keyed (append/test (elle-options options))
               "INSERT INTO cells VALUES (?, ?) ON CONFLICT (k) DO UPDATE SET v = cells.v || ',' || excluded.v"
               #(mapv parse-long (str/split % #",")))
        (update :checker
                #(checker/compose
                   {:elle    %
                    :durable (durable (fn [op] (for [[f k v] (:value op), :when (= :append f)] (number k v)))
                                      (fn [op] (for [[_ k vs] (:value op), v vs] (number k v))))})))))

(defn registers
  "Each write follows a read of its key, which tells Elle the order of all versions. Its option :linearizable-keys? would do that
  for blind writes, but finds cycles that are not there before Elle 0.2.7."
  [options]
  (let [read-first (fn [[f k :as step]] (if (= :w f) [[:r k nil] step] [step]))]
    (-> (keyed (wr/test (assoc (elle-options options) :wfr-keys? true))
               "INSERT INTO cells VALUES (?, ?) ON CONFLICT (k) DO UPDATE SET v = excluded.v"
               parse-long)
        (update :mixed (partial gen/map #(assoc % :value (vec (mapcat read-first (:value %)))))))))

;; --- sets

(defn- elements [options add-op add!]
  (let [read {:f :read}]
    {:schema  ["CREATE TABLE elements (v bigint PRIMARY KEY)"]
     :mixed   (map #(assoc add-op :f :add, :value %) (range))
     :read    (fn [] read)
     :final   (fn [] read)
     :checker (checker/compose {:reads   (checker/set-full {:linearizable? (strict? options)})
                                :durable (durable #(when (= :add (:f %)) [(:value %)]) :value)})
     :perform (fn [session op]
                (case (:f op)
                  :add  (assoc op :type (add! session (:value op)))
                  :read (assoc op :type :ok, :value (mapv first (query session "SELECT v FROM elements ORDER BY v")))))}))

(defn insert-only [options]
  (elements options {} #(client/commit! %1 ["INSERT INTO elements VALUES (?)" %2])))

(defn repetitions
  "A client cancels a slow insert, as a driver's time limit does, and repeats it. A repetition that finds the row writes nothing,
  and so waits for no standby."
  [options]
  (elements options {:tries 4} #(client/commit! %1 ["INSERT INTO elements VALUES (?) ON CONFLICT DO NOTHING" %2] 300)))

;; --- the ledger

(def ^:private accounts (vec (range 5)))
(def ^:private opening-balance 20)

(def ^:private balance
  (str opening-balance " + (SELECT coalesce(sum(CASE a WHEN payee THEN amount ELSE -amount END), 0)"
       " FROM ledger WHERE a IN (payer, payee))"))

(defn- transfer! [session {{:keys [id from to amount]} :value, :as op}]
  (let [covered? (atom false)
        done     (client/transaction
                   session op
                   (fn []
                     (when (<= amount (ffirst (query session (str "SELECT " balance " FROM (VALUES (?)) t (a)") from)))
                       (query session "INSERT INTO ledger VALUES (?, ?, ?, ?)" id from to amount)
                       (reset! covered? true))
                     (:value op)))]
    (if @covered? done (assoc done :type :fail, :error :not-covered))))

(defn ledger
  "Transfers are rows that are only ever inserted. No account may be overdrawn, and no acknowledged transfer may be lost."
  [_]
  {:schema  ["CREATE TABLE ledger (id bigint PRIMARY KEY, payer int, payee int, amount int)"]
   :test    {:accounts accounts, :total-amount (* opening-balance (count accounts))}
   :mixed   (for [id (range), :let [[from to] (shuffle accounts)]]
              {:f :transfer, :value {:id id, :from from, :to to, :amount (inc (rand-int opening-balance))}})
   :read    (fn [] {:f :read})
   :final   (fn [] {:f :entries})
   :checker (checker/compose {:bank    (bank/checker {:negative-balances? false})
                              :durable (durable #(when (= :transfer (:f %)) [(:id (:value %))]) :value)})
   :perform (fn [session op]
              (case (:f op)
                :transfer (transfer! session op)
                :entries  (assoc op :type :ok, :value (mapv first (query session "SELECT id FROM ledger ORDER BY id")))
                :read     (let [sql (str "SELECT a, " balance " FROM unnest(?) a")]
                            (assoc op :type :ok, :value (into {} (query session sql (long-array accounts)))))))})

;; --- sequences

(defn sequence-values
  "Only one call in 33 writes WAL, so PostgreSQL itself lets the others commit without waiting for a standby."
  [_]
  (let [draw (fn [] {:f :generate})]
    {:schema  ["CREATE SEQUENCE invoices"]
     :mixed   draw
     :final   draw
     :checker (checker/unique-ids)
     :perform (fn [session op] (client/commit-number! session op ["SELECT nextval('invoices')"]))}))

;; --- subscriptions

(def ^:private delivery-s
  "So long the last row may take. A subscriber gives up a silent publisher after wal_receiver_timeout, 60 s."
  90)

(defn- rows [session condition]
  (mapv first (query session (str "SELECT v FROM elements WHERE " condition " ORDER BY v"))))

(defn- await-last-row [session]
  (loop [left delivery-s]
    (when (and (pos? left) (empty? (rows session (str "v = " verdicts/last-row))))
      (Thread/sleep 1000)
      (recur (dec left)))))

(defn subscription
  "Each client inserts numbers on its own server. The table has no key, so a row that arrives twice is there twice. The default
  of the column published tells the publisher's rows from those that the subscriber's own clients insert."
  [{:keys [outside]}]
  (let [table     (fn [published?] [(str "CREATE TABLE elements (v bigint NOT NULL, published boolean DEFAULT " published? ")")])
        incoming? (= :publisher (:role outside))
        [publisher subscriber] (if incoming? [:publisher nil] [nil :subscriber])]
    {:schema  (table (not incoming?))
     :test    {:outside-schema (table incoming?)}
     :mixed   (map (fn [number] {:f :add, :value number}) (range))
     :closing [[publisher {:f :add-last, :value verdicts/last-row}] [subscriber {:f :copy}] [publisher {:f :original}]]
     :final   (fn [] {:f :read})
     :checker (checker/compose {:subscription (judged-by verdicts/subscription)
                                :durable      (durable #(when (#{:add :add-last} (:f %)) [(:value %)]) :value)})
     :perform (fn [session {:keys [f value] :as op}]
                (let [insert (fn [& statement] (assoc op :type (client/commit! session (vec statement))))
                      read   (fn [condition] (assoc op :type :ok, :value (rows session condition)))]
                  (case f
                    :add      (insert "INSERT INTO elements VALUES (?)" value)
                    :add-last (insert "INSERT INTO elements SELECT ? EXCEPT SELECT v FROM elements" value)
                    :copy     (do (await-last-row session) (read "published"))
                    :original (read "published")
                    :read     (read "true"))))}))

(def all
  {:append list-append, :register registers, :set insert-only, :repeat repetitions, :ledger ledger
   :sequence sequence-values, :subscribe subscription, :publish subscription})

(def without-restore
  "A restore rightly skips values of a sequence, and does not keep a subscription going."
  #{:sequence :subscribe :publish})

(defn generator
  "The operations of all clients. Those that only read are the last threads."
  [workload seats rate]
  (gen/reserve (count (remove (comp #{:pinned-reader :subscriber} :route) seats))
               (gen/stagger (/ rate) (:mixed workload))
               (gen/each-thread (gen/stagger 0.25 (:read workload [])))))

(defn- once-ok [thread generator]
  (->> generator gen/until-ok (gen/on-threads #{thread}) (gen/time-limit 60)))

(defn closing-generator
  "The workload's :closing operations, one after the other. Each names its route, or nil for the first."
  [workload seats]
  (apply gen/phases (for [[route op] (:closing workload)]
                      (once-ok (if route (.indexOf (mapv :route seats) route) 0) (repeat op)))))

(defn final-generator
  "One read of everything, which has the key mark."
  [workload mark]
  (once-ok 0 (fn [] (assoc ((:final workload)) mark true))))
