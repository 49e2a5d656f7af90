(ns raftmgr.subscription
  "The subscription between the cluster and the server outside, as docs/logical-replication.md has it: without any option."
  (:require [jepsen.control :as c]
            [jepsen.util :as util]
            [raftmgr.hosts :as hosts :refer [on psql!]]
            [raftmgr.routes :as routes]))

(def user
  "The subscriber logs in as this role."
  "feed")

(defn- publish! []
  (psql! "shop"
         (str "CREATE ROLE " user " LOGIN REPLICATION PASSWORD '" routes/password "'")
         (str "GRANT SELECT ON elements TO " user)
         "CREATE PUBLICATION elements FOR TABLE elements"))

(defn- subscribe!
  "Returns when the table is copied. PostgreSQL itself can lose track of a table in a crash before that."
  [conninfo]
  (psql! "shop" (str "CREATE SUBSCRIPTION elements CONNECTION '" conninfo " password=" routes/password "' PUBLICATION elements"))
  (util/await-fn #(when (not= "r" (psql! "shop" "SELECT srsubstate FROM pg_subscription_rel"))
                    (throw (ex-info "the subscriber has not copied the table" {})))
                 {:timeout 60000, :retry-interval 500, :log-interval 60000}))

(defn- cluster-conninfo []
  (when (< (hosts/major-version) 17)
    (throw (ex-info "logical slots survive a failover only from PostgreSQL 17 on: name a version with --postgres" {})))
  (c/exec :rmctl :dsn :-U user :-d :shop))

(defn create! [{{:keys [host role]} :outside, :as test} primary]
  (case role
    :publisher  (do (on test host (publish!))
                    (on test primary (subscribe! (str "host=" host " user=" user " dbname=shop"))))
    :subscriber (let [conninfo (on test primary (publish!) (cluster-conninfo))]
                  (on test host (subscribe! conninfo)))))
