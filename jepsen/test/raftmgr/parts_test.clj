(ns raftmgr.parts-test
  "The parts that decide without Jepsen: the README's commands, the plan of faults, outcomes, and the verdicts."
  (:require [clojure.java.shell :as shell]
            [clojure.string :as str]
            [clojure.test :refer [are deftest is]]
            [raftmgr.controls :as controls]
            [raftmgr.manual :as manual]
            [raftmgr.outcome :as outcome]
            [raftmgr.plan :as plan]
            [raftmgr.status :as status]
            [raftmgr.verdicts :as verdicts]))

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

(deftest a-standby-gets-no-invitation-of-a-witness
  (let [one  "  db1# apt-get install x\n  db1# rmctl init\n  db1# rmctl member invite\n"
        both (str one "  db1# rmctl member invite --witness\n")]
    (are [command readme role] (= command (manual/invite readme role))
      "rmctl member invite"           one  :witness
      "rmctl member invite"           both :standby
      "rmctl member invite --witness" both :witness)))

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

(deftest only-faults-that-fit-share-a-round
  (are [size chosen] (= size (apply max (map count (take 50 (plan/rounds chosen 2)))))
    2 [:stop-standby :partition]
    1 [:stop-standby :kill-host]
    1 [:stop-standby :member]
    1 [:stop-then-kill :partition]
    1 [:isolate-then-kill :kill-host]))

(deftest the-power-fails-right-after-a-prelude
  (dotimes [_ 20]
    (let [[stop pause & more] (plan/steps {:aim :any} [:stop-then-kill])]
      (is (= [:stop-standby :any] stop))
      (is (<= 0 pause 1.5))
      (is (= [[:kill-host :previous] [:end-stop-standby] 8 [:end-kill-host]] more)))
    (let [[isolation [pause & more]] (split-at 3 (plan/steps {:aim :any} [:isolate-then-kill]))]
      (is (= [[:isolate :any] 8 [:end-isolate]] isolation))
      (is (<= 0.5 pause 5))
      (is (= [[:kill-host :previous] 8 [:end-kill-host]] more)))))

(deftest each-round-ends-what-it-begins
  (doseq [round (take 100 (plan/rounds (keys plan/faults) 2))
          :let  [steps (filter vector? (plan/steps {} round))
                 parts (mapcat plan/parts round)]]
    (is (= parts (map first (filter second steps))))
    (is (= (sort (map plan/end-of parts)) (sort (map first (remove second steps)))))))

(deftest a-planned-stop-hits-only-a-standby
  (are [victims shape primary] (= victims (let [members (plan/members shape hosts)]
                                            (plan/victims :stop-standby members primary (plan/member-hosts members))))
    ["n2"]      :witness "n1"
    ["n1"]      :witness "n2"
    ["n1" "n3"] :three   "n2"))

(deftest the-server-outside-is-no-member
  (are [outside needed shape workload] (= [outside needed] [(plan/outside shape workload hosts) (plan/host-count shape workload)])
    nil                             3 :witness :sequence
    {:host "n4", :role :publisher}  4 :witness :subscribe
    {:host "n4", :role :subscriber} 4 :three   :publish)
  (is (= {:host "n6", :role :publisher} (plan/outside :sites :subscribe (conj hosts "n6")))))

(deftest a-hang-outlasts-stall-timeout
  (let [stall-ms (parse-long (second (re-find #"#define STALL_MS_DEFAULT (\d+)" (slurp "../src/core/settings/policy.h"))))]
    (doseq [fault [:freeze-postgres :freeze-daemon :hang-disk :fill-disk :port]]
      (is (< stall-ms (* 1000 (plan/fault-seconds {} [:loss fault]))))))
  (is (= 8 (plan/fault-seconds {} [:kill-host])))
  (is (= 3 (plan/fault-seconds {:fault-time 3} [:hang-disk]))))

(deftest a-signal-that-finds-no-process-is-repeated
  (are [result sent answers] (let [count (atom 0)]
                               (and (= result (plan/until-hit 3 #() #(answers (dec (swap! count inc)))))
                                    (= sent @count)))
    "10 processes" 1 ["10 processes"]
    "1 processes"  3 ["0 processes" "0 processes" "1 processes"]
    "0 processes"  3 ["0 processes" "0 processes" "0 processes" "1 processes"]))

(deftest the-primary-is-found-whatever-the-headline-says
  (let [healthy (slurp "../tests/golden/status/healthy.json")
        with    (fn [old new] (is (str/includes? healthy old)) (str/replace healthy old new))]
    (are [primary json] (= primary (status/primary json))
      "node1" healthy
      "node1" (with "\"writable\": true" "\"writable\": false")
      nil     (with "\"phase\": \"active\"" "\"phase\": \"fenced\"")
      nil     (with "\"valid\": true" "\"valid\": false")
      nil     (with "\"paused\": false" "\"cut_off_ms\": 4000")
      nil     "{\"primary\": null, \"lease\": null}"
      nil     "")))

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
    (is (= #{(into out (conj in ["n2" "n3"] ["n3" "n2"]))} (all :isolate)))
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

(deftest an-upgrade-must-happen-amid-writes-and-faults
  (let [write   {:type :ok, :f :txn, :value [[:r 1 nil] [:append 1 1]]}
        read    {:type :ok, :f :txn, :value [[:r 1 nil]]}
        fault   {:type :info, :f :loss, :value {:victim "n1"}}
        upgrade (fn [value] {:type :info, :f :major-upgrade, :value value})
        done    (upgrade {:versions {"n1" 18, "n2" 18}})]
    (are [valid? history] (= valid? (:valid? (verdicts/major-upgrade {:upgrade-to 18, :faults [:loss]} history)))
      true  [write fault (upgrade nil) done write fault]
      false [write fault write fault]
      false [write fault (upgrade {:error "refused"}) write fault]
      false [write fault (upgrade {:versions {"n1" 18, "n2" 15}}) write fault]
      false [write fault done read (assoc write :type :info) fault]
      false [write done write fault]
      false [write fault done write])))

(deftest a-restore-must-equal-the-final-read
  (let [final    (fn [value] {:type :ok, :final? true, :value value})
        restored (fn [value] {:type :ok, :restored? true, :value value})
        done     {:type :info, :f :restore, :value {:host "n1"}}]
    (are [verdict history] (= verdict ((juxt :valid? :lost) (verdicts/restore {} history)))
      [true []]   [(final [1 2]) done (restored [1 2])]
      [false [2]] [(final [1 2]) done (restored [1])]
      [false []]  [(final [1 2]) done (restored [1 2 3])]
      [false nil] [(final [1 2]) done (assoc (restored [1 2]) :type :fail)]
      [false nil] [(final [1 2]) (assoc done :value {:error "refused"}) (restored [1 2])]
      [false nil] [(final [1 2]) (restored [1 2])]
      [false nil] [(final []) done (restored [])])))

(deftest a-subscriber-must-equal-its-publisher
  (let [end     verdicts/last-row
        history (fn [original copy] [{:type :invoke, :f :copy} {:type :ok, :f :copy, :value copy}
                                     {:type :fail, :f :original} {:type :ok, :f :original, :value original}])]
    (are [verdict original copy]
         (= verdict ((juxt :valid? :missing :unexpected :duplicated :stopped?) (verdicts/subscription {} (history original copy))))
      [true [] [] [] false]        [end 1 3] [end 1 3] ; 2 was never committed
      [false [2] [] [] false]      [end 1 2] [end 1]
      [false [] [2] [] false]      [end 1]   [end 1 2]
      [false [] [] [1] false]      [end 1 2] [end 1 1 2]
      [false [end] [] [] true]     [end 1 2] [1 2]
      [false [end 3] [2] [] true]  [end 1 3] [1 2]
      [false [end 1] [] [] true]   [end 1]   []
      [false nil nil nil nil]      [1 2]     [1 2]
      [false nil nil nil nil]      [end]     [end]
      [false nil nil nil nil]      [end 1]   nil
      [false nil nil nil nil]      nil       [end 1])
    (is (= [25 10] ((juxt :missing-count (comp count :missing)) (verdicts/subscription {} (history (range end 25) [end])))))))

(deftest a-control-needs-its-own-anomaly
  (let [lost  {:workload {:durable {:valid? false, :lost-count 3}, :elle {:anomaly-types [:G-single-item-realtime]}}}
        stale {:workload {:durable {:valid? true, :lost-count 0}, :elle {:anomaly-types [:G-single-item-realtime]}}}
        gap   {:workload {:durable {:valid? true, :lost-count 0}}, :restore {:valid? false, :lost-count 3}}
        crash {:workload {:durable {:valid? :unknown}, :elle {:valid? :unknown}}}]
    (are [control verdicts] (= verdicts (map (:found? (controls/all control)) [lost stale gap crash]))
      :async   [true false false false]
      :cancel  [true false false false]
      :thaw    [false true false false]
      :archive [false false true false])))

(deftest a-control-hides-no-other-failure
  (are [others control results] (= others (controls/other-failures control (assoc results :valid? false)))
    []          :async   {:workload {:valid? false}, :recovery {:valid? true}}
    [:recovery] :async   {:workload {:valid? false}, :recovery {:valid? false}}
    [:recovery] :thaw    {:workload {:valid? false}, :recovery {:valid? :unknown}}
    []          :archive {:workload {:valid? true}, :restore {:valid? false}}
    [:workload] :archive {:workload {:valid? false}, :restore {:valid? false}}))

(defn- on-primary [fault & {:as more}]
  {:type :info, :f fault, :value (merge {:victim "n1", :primary "n1"} more)})

(deftest a-test-needs-writes-and-faults-with-an-effect
  (let [write   {:type :ok, :f :add, :value 1}
        hit     (on-primary :kill-postgres :killed "10 processes")
        miss    (on-primary :kill-postgres :killed "0 processes")
        primary (fn [host] {:type :info, :f :await-writes, :value host})]
    (are [valid? history] (= valid? (:valid? (verdicts/effect {:faults [:kill-postgres :kill-host], :at-once 1} history)))
      true  [write miss hit]
      false [(assoc write :type :info) {:type :ok, :f :read} hit]
      false [write miss]
      false [write]
      true  [write (on-primary :kill-host) (primary nil) (primary "n2")]
      false [write (on-primary :kill-host) (primary nil) (primary "n1")]
      true  [write (on-primary :kill-host :sequel? true) (primary "n1")]
      true  [write (on-primary :kill-host :victim "n2") (primary "n1")]
      true  [{:type :ok, :f :generate, :value 1} hit]
      true  [(assoc write :route :dsn) hit]
      false [(assoc write :route :publisher) hit])
    (is (:valid? (verdicts/effect {:faults [], :at-once 1} [write])))))

(deftest a-full-disk-counts-only-if-it-was-felt
  (let [at     (fn [second op] (assoc op :time (* second 1000000000)))
        writes (fn [seconds] (for [second seconds] (at second {:type :ok, :f :add, :value second, :process 0})))
        round  (fn [seconds primary & more]
                 (concat (writes [0]) [(at 1 (on-primary :fill-disk))] (writes seconds) more [(at 7 {:type :info, :f :end-fill-disk})]
                         (for [value [nil primary]] (at 8 {:type :info, :f :await-writes, :value value}))))]
    (are [verdict history] (= verdict ((juxt :valid? :unfelt) (verdicts/effect {:faults [:fill-disk :loss], :at-once 1} history)))
      [false 1] (round [2 3 4 5 6] "n1")
      [true 0]  (round [2 5 6] "n1")
      [true 0]  (round [2 3] "n1" (at 6 {:type :fail, :f :add, :process 0}))
      [false 1] (round [2 3] "n1") ; the clients have stopped at the time limit
      [true 0]  (round [2 3 4 5 6] "n2")
      [true 1]  (cons (on-primary :loss) (round [2 3 4 5 6] "n1")))))

(deftest each-crash-counts-unless-a-fault-explains-it
  (let [down  "guard.down node=1"
        kill  (on-primary :kill-guard :killed "1 processes")
        abort "LOG:  server process (PID 7) was terminated by signal 6: Aborted"
        full  "PANIC:  could not write to file: No space left on device"]
    (are [valid? daemon server history]
         (= valid? (:valid? (verdicts/crashes #({"raftmgrd.log" daemon, "postgresql.log" server} %2) {:nodes ["n1"]} history)))
      false ["Main process exited, code=killed, status=11/SEGV"] [] []
      true  ["Main process exited, code=killed, status=9/KILL"] ["was terminated by signal 9: Killed"] []
      false ["raftmgr-worker: killed by signal 11"] [] []
      false ["raftmgr-worker was ended by signal 6"] [] []
      false [down] [] []
      true  [down] [] [kill]
      false [down "guard.up node=1" down] [] [kill]
      true  [(str down " error=\"the guard does not react\"") down] [] []
      false [] [abort] []
      true  [] [full abort] []
      false [] [full abort abort] [])))

(deftest wal-is-exhausted-whoever-has-needed-the-segment
  (let [functions (str/join (re-seq #"(?ms)^(?:count_wal_panics|exhaust-wal)\(\) \{.*?^}\n" (slurp "resources/node.sh")))
        script    (str "set -euo pipefail\n" functions
                       "log=$1 text=$2; server_log() { echo \"$log\"; }; ask() { echo \"$text\"; false; }; exhaust-wal 3 $3")
        panic     "PANIC:  could not write to file \"pg_wal/xlogtemp.7\": No space left on device"
        crash     "terminating connection because of crash of another server process"]
    (are [result log said before] (= result (str/trim (:out (shell/sh "bash" "-c" script "-" log said before))))
      "exhausted"                   ""                     panic "0"
      "exhausted"                   panic                  crash "0"
      "exhausted"                   (str panic "\n" panic) ""    "1"
      (str "not exhausted: " crash) panic                  crash "1" ; an earlier fault's
      "not exhausted: no answer"    ""                     ""    "0")))

(deftest an-old-java-is-refused-at-once
  (let [script "java() { echo 'openjdk version \"17.0.15\"' >&2; }; export -f java; JEPSEN_CLASSPATH= local/run test"]
    (is (re-find #"needs Java 21" (:err (shell/sh "bash" "-c" script))))))
