(defproject raftmgr-jepsen "0.10.0"
  :description "Jepsen tests of raftmgr"
  :license {:name "PostgreSQL Licence"}
  :dependencies [[org.clojure/clojure "1.11.1"]
                 [jepsen "0.3.5"]
                 [com.github.seancorfield/next.jdbc "1.3.925"]
                 [org.postgresql/postgresql "42.5.5"]]
  :jvm-opts ["-Djava.awt.headless=true"]
  :main raftmgr.main)
