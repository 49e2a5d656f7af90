(ns raftmgr.main
  "The command line, and the test that it describes."
  (:require [clojure.java.io :as io]
            [clojure.string :as str]
            [jepsen.checker :as checker]
            [jepsen.cli :as cli]
            [jepsen.core :as jepsen]
            [jepsen.generator :as gen]
            [jepsen.history :as h]
            [jepsen.store :as store]
            [jepsen.tests :as tests]
            [raftmgr.client :as client]
            [raftmgr.controls :as controls]
            [raftmgr.db :as db]
            [raftmgr.hosts :as hosts]
            [raftmgr.nemesis :as nemesis]
            [raftmgr.plan :as plan]
            [raftmgr.routes :as routes]
            [raftmgr.verdicts :as verdicts]
            [raftmgr.workloads :as workloads :refer [judged-by]]))

(defn- by-route
  "Jepsen's statistics for each route. They are invalid if nothing has ever succeeded by one of them."
  []
  (reify checker/Checker
    (check [_ test history options]
      (checker/check (checker/stats) test (h/map #(assoc % :f (:route %)) (h/filter :route history)) options))))

(defn- if-wanted
  "Makes a checker of a verdict that concerns only the tests with this option."
  [option verdict]
  (judged-by (fn [test history] (if (option test) (verdict test history) {:valid? true, :wanted? false}))))

(defn- crashes [test history]
  (verdicts/crashes #(str/split-lines (slurp (store/path test %1 %2))) test history))

(defn- checkers [workload]
  (checker/compose
    {:workload   (:checker workload)
     :recovery   (nemesis/recovery)
     :upgrade    (if-wanted :upgrade-to verdicts/major-upgrade)
     :restore    (if-wanted :archive verdicts/restore)
     :routes     (by-route)
     :exceptions (checker/unhandled-exceptions)
     :effect     (judged-by verdicts/effect)
     :crashes    (judged-by crashes)
     :plots      (checker/perf {:nemeses (cons {:name "wait", :start #{}, :stop #{}, :fs #{:await-writes :await-copies :await-whole}
                                                :hidden? true}
                                               nemesis/plot)})}))

(defn- complete
  "Fills in the options whose defaults depend on others."
  [{:keys [shape workload upgrade-from] :as options}]
  (let [local?  (= :namespaces (:hosts options))
        names   (take (plan/host-count shape workload) (if local? (map #(str "db" %) (range 1 10)) (:nodes options)))
        fence   (and (:fence options) (not upgrade-from))
        shared  (or (:shared options) (when local? (System/getenv "JEPSEN_SHARED")))
        archive (when (and shared (:restore options) (not upgrade-from) (not (workloads/without-restore workload)))
                  (str shared "/jepsen-" (System/currentTimeMillis)))
        address (or (:virtual-address options) (when local? (System/getenv "JEPSEN_SPARE_ADDRESS")))]
    (merge {:model  (if fence :strict-serializable :serializable)
            :faults (cond->> (keys plan/faults) (not= :sites shape) (remove #{:partition-site}))
            :routes (cond upgrade-from [:dsn], address routes/all, :else (remove #{:address} routes/all))}
           options
           {:nodes (vec names), :members (plan/members shape names), :outside (plan/outside shape workload names)
            :fence fence, :virtual-address address, :archive archive})))

(defn raftmgr-test [options]
  (let [options  (complete options)
        workload ((workloads/all (:workload options)) options)
        seats    (client/seats options (contains? workload :read))]
    (merge tests/noop-test
           options
           (:test workload)
           {:name        (str/join "-" (map name [(:workload options) (:shape options) (:durability options)
                                                  (if (:fence options) "fence" "no-fence")]))
            :logging     {:overrides {"org.postgresql" :error}}
            :remote      (hosts/remote (:hosts options))
            :db          (db/->Cluster)
            :schema      (:schema workload)
            :dsn         (promise)
            :seats       seats
            :concurrency (count seats)
            :client      (client/client seats (:perform workload))
            :nemesis     (nemesis/nemesis)
            :checker     (checkers workload)
            :generator   (gen/phases
                           (nemesis/time-limit (:time-limit options)
                                               (gen/nemesis (nemesis/generator options)
                                                            (workloads/generator workload seats (:rate options))))
                           (gen/nemesis (nemesis/final-generator options))
                           (workloads/closing-generator workload seats)
                           (workloads/final-generator workload :final?)
                           (when (:archive options)
                             (gen/phases (gen/nemesis {:type :info, :f :restore})
                                         (workloads/final-generator workload :restored?))))
            :nonserializable-keys [:dsn]}
           ;; These hosts vanish after the test.
           (when (= :namespaces (:hosts options)) {:leave-db-running? true}))))

(defn- choice [flag text choices & more]
  (into [nil flag (str text ": " (str/join ", " (map name choices)))
         :parse-fn keyword, :validate [(set choices) (cli/one-of choices)]]
        more))

(defn- choices [flag text all]
  [nil flag (str text ", separated by commas: " (str/join ", " (map name all)))
   :parse-fn #(mapv keyword (remove #{"none"} (str/split % #",")))
   :validate [#(every? (set all) %) (cli/one-of all)]])

(defn- number [flag text default]
  [nil flag text, :default default, :parse-fn parse-long, :validate [#(some-> % pos?) "Must be a positive number"]])

(defn- file [flag text & more]
  (into [nil flag text, :validate [#(.isFile (io/file %)) "Is no file"]] more))

(def ^:private option-specs
  [(choice "--hosts KIND" "Where the hosts are" [:ssh :namespaces] :default :ssh)
   (file "--package FILE" "raftmgr's Debian package")
   (file "--upgrade-from FILE" "An older package to begin with. Each round upgrades one host")
   (number "--postgres MAJOR" "The version of PostgreSQL to begin with. The default is the hosts' newest, below --upgrade-to" nil)
   (number "--upgrade-to MAJOR" "A version of PostgreSQL that the hosts have. The cluster is upgraded to it once" nil)
   [nil "--shared DIRECTORY" "One that all hosts have mounted, for the archive and the backups"
    :validate [#(re-matches #"/[\w/.-]+" %) "Must be an absolute path of plain characters"]]
   [nil "--[no-]restore" "Whether a test with a shared directory ends with a restore" :default true]
   (file "--readme FILE" "The README whose commands found the cluster" :default "../README.md")
   (choice "--workload NAME" "The workload" (keys workloads/all) :default :append)
   (choice "--shape NAME" "The cluster" (keys plan/shapes) :default :witness)
   (choice "--durability NAME" "raftmgr's setting" [:quorum :strict :async] :default :quorum)
   [nil "--[no-]fence" "Whether the servers have the fence module" :default true]
   [nil "--set NAME=VALUE" "A further line for raftmgr.conf. May be repeated"
    :parse-fn #(str/split % #"=" 2), :validate [second "Must be NAME=VALUE"]
    :assoc-fn (fn [options id [setting value]] (assoc-in options [id (keyword setting)] value))]
   (choice "--model NAME" "What Elle expects; strict only with the fence module" [:strict-serializable :serializable])
   (choices "--routes NAMES" "How clients find the primary" routes/all)
   [nil "--virtual-address ADDRESS" "An address that no host has, for that route"]
   (choices "--faults NAMES" "The faults, or none" (keys plan/faults))
   (choice "--aim HOST" "Whom every fault hits" [:primary :any])
   (number "--at-once NUMBER" "How many faults a round has" 1)
   (number "--fault-time SECONDS" "How long they last. The default is 30 for hangs, and 8 for the others" nil)
   (number "--quiet-time SECONDS" "The time between two rounds" 5)
   (number "--rate NUMBER" "Operations in a second, without the pinned readers" 30)])

(defn- check-options
  "A test wipes its hosts. So it never falls back on Jepsen's default names."
  [{:keys [options] :as parsed}]
  (let [{:keys [shape workload nodes package routes virtual-address at-once upgrade-from upgrade-to postgres] kind :hosts} options
        needed (plan/host-count shape workload)
        named? (some #(str/starts-with? % "--node") (replace {"-n" "--node"} (:argv options ["--node"])))]
    (update parsed :errors concat
            (keep (fn [[wrong? text]] (when wrong? text))
                  [[(nil? package) "Name raftmgr's package with --package"]
                   [(and (= :namespaces kind) (nil? hosts/program)) "--hosts namespaces works only below jepsen/local/run"]
                   [(and (= :ssh kind) (or (not named?) (< (count nodes) needed)))
                    (str "Name " needed " hosts with --nodes. The test deletes their PostgreSQL data")]
                   [(and (= :ssh kind) (some #{:address} routes) (nil? virtual-address)) "That route needs --virtual-address"]
                   [(and upgrade-from upgrade-to) "Choose --upgrade-from or --upgrade-to"]
                   [(and postgres upgrade-to (<= upgrade-to postgres)) "--upgrade-to must be newer than --postgres"]
                   [(= [] routes) "Name at least one route"]
                   [(< 2 at-once) "--at-once is 1 or 2"]]))))

(defn- run-control
  "Succeeds only if the checkers find what the control expects, and nothing else."
  [{:keys [options]}]
  (let [control                   (:control options)
        {:keys [expected found?]} (controls/all control)
        results                   (:results (jepsen/run! (raftmgr-test (merge options (controls/options control)))))
        others                    (controls/other-failures control results)
        failed?                   (and (false? (:valid? results)) (found? results))]
    (println (str "The control " (name control) (if failed? " has failed as it must: " " has NOT shown that ") expected "."))
    (when (seq others)
      (println "These checkers must pass, and have not:" (str/join ", " (map name others))))
    (System/exit (if (and failed? (empty? others)) 0 1))))

(defn -main [& arguments]
  (let [commands (cli/single-test-cmd {:test-fn raftmgr-test, :opt-spec option-specs, :opt-fn check-options
                                       :usage (cli/test-usage)})
        control  (-> (commands "test")
                     (update :opt-spec concat [(choice "--control NAME" "The control" (keys controls/all) :default :async)])
                     (assoc :run run-control))]
    (cli/run! (merge commands {"control" control} (cli/serve-cmd)) arguments)))
