(ns raftmgr.client
  "The clients. Some follow the primary by a route. Others are pinned to one host, whatever happens to it: they keep a pool of
  idle connections, so that they can still talk to a server that has been replaced."
  (:require [clojure.string :as str]
            [jepsen.client :as client]
            [jepsen.history :as h]
            [jepsen.util :as util]
            [next.jdbc :as jdbc]
            [next.jdbc.result-set :as result-set]
            [raftmgr.outcome :as outcome]
            [raftmgr.plan :as plan]
            [raftmgr.routes :as routes])
  (:import (java.sql Connection PreparedStatement SQLException)
           (java.util Queue)
           (java.util.concurrent ConcurrentLinkedQueue)))

(def ^:private socket-timeout-s 3)
(def ^:private backoff-ms 300)

(def ^:private pool-size
  "Enough to outlast a freeze, if each connection waits for its whole timeout."
  8)

(defn seats
  "What each thread is: first those that follow a route, then a pinned writer for each data host, and two for a publisher
  outside. The last ones only read: one for each data host if the workload has reads, and one for a subscriber outside."
  [{:keys [routes members outside]} reads?]
  (let [pinned (fn [kind] (for [host (plan/data-hosts members)] {:route kind, :host host}))]
    (vec (concat (for [route (take (max 4 (count routes)) (cycle routes))] {:route route})
                 (pinned :pinned-writer)
                 (when outside
                   (repeat (if (= :publisher (:role outside)) 2 1) {:route (:role outside), :host (:host outside)}))
                 (when reads? (pinned :pinned-reader))))))

(defn- connect ^Connection [test seat]
  (jdbc/get-connection (str (if (:host seat)
                              (str (routes/direct-url (:host seat) 5432) "&sslmode=disable")
                              (routes/url test (:route seat)))
                            "&password=" routes/password "&socketTimeout=" socket-timeout-s)))

(defn- refill!
  "Fills a pinned client's pool in the background. Returns the future that does it."
  [test seat {:keys [^Queue idle filler]}]
  (when (or (nil? @filler) (realized? @filler))
    (reset! filler (future (util/meh (while (< (.size idle) pool-size)
                                       (.add idle (connect test seat)))))))
  @filler)

;; A session is a connection for one operation: {:connection c, :commit-sent? (atom false)}.

(defn query
  "Runs a statement, and returns its rows as vectors."
  [session & statement]
  (rest (jdbc/execute! (:connection session) (vec statement) {:builder-fn result-set/as-unqualified-arrays})))

(defn- execute! [session ^PreparedStatement prepared]
  (reset! (:commit-sent? session) true)
  (.execute prepared)
  (outcome/of-commit (.getWarnings prepared)))

(defn commit!
  "Runs COMMIT, or a write outside of a transaction, and cancels it after so many milliseconds. Returns :ok or :info."
  ([session statement]
   (commit! session statement 0))
  ([session statement cancel-ms]
   (with-open [prepared (jdbc/prepare (:connection session) statement)]
     ;; The driver's own time limits share one thread. A cancel that PgBouncer cannot deliver would hold up those of all clients.
     (when (pos? cancel-ms)
       (future (Thread/sleep (long cancel-ms))
               (.cancel prepared)))
     (execute! session prepared))))

(defn commit-number!
  "Completes op with the number that a statement returns outside of a transaction."
  [session op statement]
  (with-open [prepared (jdbc/prepare (:connection session) statement)]
    (let [type (execute! session prepared)]
      (assoc op :type type, :value (.getLong (doto (.getResultSet prepared) .next) 1)))))

(defn transaction
  "Completes op with the value of (body), which runs in a transaction."
  [session op body]
  (query session "BEGIN")
  (let [value (try (body)
                   (catch SQLException e
                     (util/meh (query session "ROLLBACK"))
                     (throw e)))]
    (assoc op :value value, :type (commit! session ["COMMIT"]))))

(defn- attempt
  "Performs op on the connection that has been idle longest."
  [test seat {:keys [^Queue idle] :as pool} perform op]
  (let [commit-sent? (atom false)
        connection   (atom (.poll idle))
        give-back!   (fn []
                       (.add idle @connection)
                       (when (:host seat)
                         (refill! test seat pool)))]
    (try
      (swap! connection #(or % (connect test seat)))
      (let [done (perform {:connection @connection, :commit-sent? commit-sent?} op)]
        (give-back!)
        done)
      (catch SQLException e
        (let [state (.getSQLState e)]
          (cond (nil? @connection)                                     nil
                (outcome/keeps-connection? state (some? (:host seat))) (give-back!)
                :else                                                  (util/meh (.close ^Connection @connection)))
          (when-not (outcome/conflict? state)
            (Thread/sleep (long backoff-ms)))
          (assoc op
                 :type  (outcome/of-error state @commit-sent?)
                 :error [state (first (str/split-lines (str (.getMessage e))))]))))))

(defn- attempts
  "Repeats an operation with :tries until it is acknowledged. It has failed only if each try has."
  [try-once op]
  (loop [left (:tries op 1), doubtful? false]
    (let [done      (try-once op)
          doubtful? (or doubtful? (= :info (:type done)))]
      (cond (= :ok (:type done)) done
            (< 1 left)           (recur (dec left) doubtful?)
            doubtful?            (assoc done :type :info)
            :else                done))))

;; Each seat has its pool, which outlives the processes that use it.
(defrecord Client [perform pools]
  client/Client
  (open! [this _ host]
    (assoc this :host host))

  (setup! [{:keys [host]} test]
    (doseq [[seat pool] (map vector (:seats test) pools), :when (= host (:host seat))]
      @(refill! test seat pool)))

  (invoke! [_ test op]
    (let [thread (mod (:process op) (:concurrency test))
          seat   (nth (:seats test) thread)
          ;; Jepsen gives an operation with keys of our own a second :value, which would reach history.edn.
          op     (h/op (into {} op))]
      (merge (attempts (partial attempt test seat (nth pools thread) perform) op) seat)))

  (teardown! [_ _]
    (doseq [{:keys [^Queue idle]} pools
            ^Connection connection (take-while some? (repeatedly #(.poll idle)))]
      (util/meh (.close connection))))

  (close! [_ _]))

(defn client
  "(perform session op) returns the completed operation, or throws an SQLException."
  [seats perform]
  (->Client perform (mapv (fn [_] {:idle (ConcurrentLinkedQueue.), :filler (atom nil)}) seats)))
