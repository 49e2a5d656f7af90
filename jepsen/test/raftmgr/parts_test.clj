(ns raftmgr.parts-test
  "The parts that decide without Jepsen: the README's commands, the plan of faults, outcomes, and the verdicts of the controls."
  (:require [clojure.test :refer [are deftest is]]
            [raftmgr.controls :as controls]
            [raftmgr.manual :as manual]
            [raftmgr.outcome :as outcome]
            [raftmgr.plan :as plan]))

(def hosts ["n1" "n2" "n3" "n4" "n5"])

(deftest the-readme-founds-a-cluster
  (let [readme (slurp "../README.md")]
    (are [role pattern] (some #(re-find pattern %) (manual/commands readme role "n1"))
      :founder #"^rmctl primary register"
      :standby #"^rmctl standby clone .*-h n1\b"
      :standby #"^rmctl standby register"
      :witness #"^rmctl witness register")
    (doseq [role [:founder :standby :witness]]
      (is (= [:install :init] (take 2 (map manual/step (manual/commands readme role "n1"))))))))

(deftest a-readme-without-the-commands-is-refused
  (is (thrown? Exception (manual/commands "    db1# apt-get install x\n    db1# rmctl init\n" :founder "n1"))))

(deftest the-daemon-asks-for-a-clone-in-the-expected-words
  (is (manual/asks-for-clone? (slurp "../src/daemon/membership/join.c")))
  (is (not (manual/asks-for-clone? "ERROR: this node is not admitted: the system identifier is not known yet")))
  (is (not (manual/asks-for-clone? nil))))

(deftest each-fault-comes-before-any-comes-again
  (doseq [size [1 2]
          :let [rounds (take 200 (plan/rounds (keys plan/faults) size))]]
    (is (every? #(= (set (keys plan/faults)) (set %)) (partition (count plan/faults) (apply concat rounds))))
    (is (= size (apply max (map count rounds))))
    (is (every? #(apply distinct? %) rounds))
    (is (not-any? #(= #{:hang-disk :fill-disk} (set %)) rounds)))
  (is (= [[:loss] [:loss]] (take 2 (plan/rounds [:loss] 2)))))

(deftest hosts-return-first-and-members-last
  (is (= [:kill-host :loss :member] (plan/ending-order [:member :loss :kill-host]))))

(defn- links
  "The directed links that a fault cuts, as [from to]."
  [fault shape victim]
  (set (for [[to senders] (plan/grudge fault (plan/members shape hosts) victim), from senders] [from to])))

(deftest partitions-cut-what-their-names-say
  (let [out #{["n1" "n2"] ["n1" "n3"]}
        in  #{["n2" "n1"] ["n3" "n1"]}
        all (fn [fault] (set (repeatedly 100 #(links fault :three "n1"))))]
    (is (= #{(into out in)} (all :partition)))
    (is (= #{out in} (all :one-way)))
    (is (= #{#{["n1" "n2"] ["n2" "n1"]} #{["n1" "n3"] ["n3" "n1"]}} (all :partial))))
  (is (= (set (for [near ["n1" "n2"], far ["n3" "n4" "n5"], link [[near far] [far near]]] link))
         (links :partition-site :sites "n2"))))

(deftest every-shape-outlives-any-site
  (doseq [shape (keys plan/shapes)
          :let  [members (plan/members shape hosts)]
          site  (map :site members)
          :let  [left (remove #(= site (:site %)) members)]]
    (is (< (count members) (* 2 (count left))))
    (is (seq (plan/data-hosts left)))))

(deftest only-a-proof-makes-a-commit-fail
  (are [type state sent?] (= type (outcome/of-error state sent?))
    :fail "08006" false
    :fail "40001" true
    :fail "25006" true
    :info "08006" true
    :info "57P01" true
    :info "57014" true
    :info "53100" true
    :info nil     true)
  (is (= [:ok :info] (map outcome/of-commit [nil (java.sql.SQLWarning. "canceling wait")]))))

(deftest only-pinned-clients-stay-with-a-standby
  (are [keeps? state pinned?] (= keeps? (outcome/keeps-connection? state pinned?))
    true  "0A000" true
    false "0A000" false
    true  "40001" false
    false "08006" true))

(deftest a-control-needs-its-own-anomaly
  (let [lost  {:workload {:durable {:valid? false, :lost-count 3}, :elle {:anomaly-types [:G-single-item-realtime]}}}
        stale {:workload {:durable {:valid? true, :lost-count 0}, :elle {:anomaly-types [:G-single-item-realtime]}}}
        crash {:workload {:durable {:valid? :unknown}, :elle {:valid? :unknown}}}]
    (are [control verdicts] (= verdicts (map (:found? (controls/all control)) [lost stale crash]))
      :async  [true false false]
      :cancel [true false false]
      :thaw   [false true false])))
