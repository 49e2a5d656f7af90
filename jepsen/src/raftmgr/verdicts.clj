(ns raftmgr.verdicts
  "What a history says of the major upgrade and of the restore. Needs no Jepsen."
  (:require [raftmgr.plan :as plan]))

(defn- result?
  "Only the completion of the nemesis's operation has a map."
  [f op]
  (and (= f (:f op)) (map? (:value op))))

(defn- write? [{:keys [type f value]}]
  (and (= :ok type)
       (or (#{:add :transfer} f) (and (= :txn f) (not-every? #(= :r (first %)) value)))))

(defn- fault? [{:keys [f value]}]
  (and (plan/faults f) (map? value) (not (:error value))))

(defn major-upgrade
  "Valid if each server has got the new version, with acknowledged writes and the test's faults both before and after that."
  [{:keys [upgrade-to faults]} history]
  (let [[before [done & after]] (split-with #(not (result? :major-upgrade %)) history)
        around                  (fn [counts?] (mapv #(count (filter counts? %)) [before after]))]
    (assoc (:value done {:error "the test has ended before the upgrade"})
           :writes-around (around write?)
           :faults-around (around fault?)
           :valid?        (and (= #{upgrade-to} (set (vals (:versions (:value done)))))
                               (every? pos? (around write?))
                               (or (empty? faults) (every? pos? (around fault?)))))))

(defn restore
  "Valid if the restored cluster answers exactly as the lost one did at its final read."
  [_ history]
  (let [read-with (fn [mark] (:value (last (filter #(and (mark %) (= :ok (:type %))) history))))
        final     (read-with :final?)
        restored  (read-with :restored?)
        done      (:value (last (filter #(result? :restore %) history)) {:error "no restore was made"})
        lost      (remove (set restored) final)]
    (cond (:error done)   (assoc done :valid? false)
          (empty? final)  {:valid? false, :error "the final read has found nothing"}
          (nil? restored) {:valid? false, :error "the restored cluster has answered no read"}
          :else           {:valid?     (= final restored)
                           :read-count (count final)
                           :lost-count (count lost)
                           :lost       (vec (take 10 lost))
                           :unexpected (vec (take 10 (remove (set final) restored)))})))
