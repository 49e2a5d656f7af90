(ns raftmgr.sources-test
  "What can be known without loading them of the files that need Jepsen: they can be read, and what they name exists."
  (:require [clojure.java.io :as io]
            [clojure.string :as str]
            [clojure.test :refer [deftest is]]
            [raftmgr.plan :as plan]))

(defn- forms [file]
  (read-string (str "[" (slurp file) "\n]")))

(def sources
  (into {} (for [file (.listFiles (io/file "src/raftmgr")), :let [all (forms file)]] [(second (first all)) all])))

(defn- parts [form]
  (tree-seq coll? seq form))

(defn- defined [source]
  (set (for [[head named] source, :when (str/starts-with? (name head) "def")]
         (if (= 'defrecord head) (symbol (str "->" named)) named))))

(deftest names-of-other-namespaces-exist
  (doseq [[own source] sources
          :let [aliases (into {} (for [part (parts (first source)), :when (and (vector? part) (= :as (second part)))]
                                   [(str (nth part 2)) (first part)]))
                used    (filter qualified-symbol? (parts (rest source)))]]
    (is (empty? (remove (set (map namespace used)) (keys aliases))) (str own " requires what it does not use"))
    (doseq [named used, :when (re-matches #"[a-z-]+" (namespace named)), :let [other (aliases (namespace named))]]
      (is other (str own " does not require " named))
      (when (str/starts-with? (str other) "raftmgr.")
        (is ((defined (sources other)) (symbol (name named))) (str own " uses " named))))))

(deftest verbs-of-the-hosts-script-exist
  (let [verbs (set (map second (re-seq #"(?m)^([a-z-]+)\(\) \{" (slurp "resources/node.sh"))))
        used  (for [part (parts (vals sources))
                    :when (seq? part)
                    [head verb] (partition 2 1 part)
                    :when (and ('#{node! hosts/node!} head) (keyword? verb))]
                (name verb))]
    (is (seq used))
    (is (empty? (remove verbs (concat used ["hang-disk" "fill-disk"]))))))

(deftest nothing-is-signalled-by-name
  (doseq [file (filter #(.isFile %) (mapcat (comp file-seq io/file) ["src" "resources" "local"]))]
    (is (not (re-find #"grepkill|stop-daemon|pkill|killall" (slurp file))) (str file))))

(deftest each-workload-is-documented-and-run
  (let [[_ _ workloads] (first (filter #(= 'all (second %)) (sources 'raftmgr.workloads)))]
    (is (seq workloads))
    (doseq [workload (map name (keys workloads))]
      (is (str/includes? (slurp "README.md") (str "| `" workload "` |")))
      (is (re-find (re-pattern (str "(?m)^WORKLOADS .* " workload "\\b")) (slurp "../tools/jepsen.mk"))))))

(deftest the-readme-names-each-fault-and-shape
  (let [readme (slurp "README.md")]
    (is (empty? (remove #(str/includes? readme (str "`" (name %) "`")) (concat (keys plan/faults) (keys plan/shapes)))))))
