(ns raftmgr.outcome
  "What a client may conclude from PostgreSQL's answers. Needs no Jepsen.")

(def ^:private conflicts
  "A serialization failure and a deadlock."
  #{"40001" "40P01"})

(def ^:private refusals
  "A standby refuses a write, and every serializable transaction."
  #{"25006" "0A000"})

(defn of-error
  "The type of an operation that ended with this SQLSTATE. Once a commit is sent, few errors prove that it failed."
  [state commit-sent?]
  (if (or (not commit-sent?) (conflicts state) (refusals state)) :fail :info))

(defn of-commit
  "The type of a commit that returned. One with a warning is not acknowledged: its wait for a standby was cancelled."
  [warning]
  (if warning :info :ok))

(defn conflict? [state]
  (contains? conflicts state))

(defn keeps-connection?
  "Whether a client goes on with its connection after this error. One that follows the primary leaves a standby."
  [state pinned?]
  (or (conflict? state) (and pinned? (contains? refusals state))))
