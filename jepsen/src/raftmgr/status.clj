(ns raftmgr.status
  "Reads the output of rmctl status --json. Needs no Jepsen, and so has no parser of JSON.")

(defn- fields
  "The text of this object's fields, up to its first list or inner object."
  [json object]
  (str (second (re-find (re-pattern (str "\"" object "\":\\s*\\{([^\\[{}]*)")) json))))

(defn primary
  "The name of the primary, if it is promoted and has a lease, and the host that answers is not cut off.
  The headline and the field writable do not count, since they also deny writes while only one route fails."
  [json]
  (when (and (re-find #"\"phase\":\s*\"active\"" (fields json "primary"))
             (re-find #"\"valid\":\s*true" (fields json "lease"))
             (not (re-find #"\"cut_off_ms\":\s*\d" json)))
    (second (re-find #"\"node_name\":\s*\"([^\"]+)\"" (fields json "primary")))))
