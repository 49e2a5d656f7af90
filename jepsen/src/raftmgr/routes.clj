(ns raftmgr.routes
  "The ways to the primary that docs/clients.md describes. HAProxy and PgBouncer run on the last host."
  (:require [clojure.string :as str]
            [jepsen.control :as c]
            [raftmgr.hosts :as hosts]
            [raftmgr.plan :as plan]))

(def all [:dsn :haproxy :pgbouncer :address])

(def password "jepsen")

(defn- proxy-host [test]
  (:host (last (:members test))))

(defn settings
  "What the test's routes need in raftmgr.conf of a node with PostgreSQL."
  [test]
  (let [used? (set (:routes test))]
    (cond-> {}
      (used? :haproxy)   (assoc :http_listen "0.0.0.0:8008")
      (used? :address)   (assoc :virtual_address (:virtual-address test))
      (used? :pgbouncer) (assoc :pgbouncer (str "host=" (proxy-host test) " port=6432 user=raftmgr")
                                :pgbouncer_config "/etc/pgbouncer/%a.ini"))))

(defn- start-haproxy!
  "With the example that the package has."
  [data-hosts]
  (let [servers (str/join (for [host data-hosts] (str "    server " host " " host "$1\n")))]
    (hosts/write! "/etc/haproxy/haproxy.cfg"
                  (-> (c/exec :cat "/usr/share/doc/raftmgr/examples/haproxy.cfg")
                      (str "\n")
                      (str/replace #"(?m)(?:^ +server db\d db\d(.*)\n)+" servers))))
  (c/exec :systemctl :enable :haproxy)
  (c/exec :systemctl :restart :haproxy))

(defn- start-pgbouncer! [data-hosts]
  (let [database #(str "[databases]\nshop = host=" % "\n")]
    (hosts/write! "/etc/pgbouncer/userlist.txt" (str/join (for [user ["app" "raftmgr"]] (prn-str user password))))
    (hosts/write! "/etc/pgbouncer/pgbouncer.ini"
                  (str "[pgbouncer]\nlisten_addr = *\nauth_type = scram-sha-256\nauth_file = /etc/pgbouncer/userlist.txt\n"
                       "admin_users = raftmgr\npool_mode = transaction\ntcp_user_timeout = 5000\n"
                       "ignore_startup_parameters = extra_float_digits\n"
                       (database (first data-hosts))))
    (doseq [host data-hosts]
      (hosts/write! (str "/etc/pgbouncer/" host ".ini") (str "%include /etc/pgbouncer/pgbouncer.ini\n" (database host)))))
  (c/exec :systemctl :enable :pgbouncer)
  (c/exec :systemctl :restart :pgbouncer))

(defn- supervise-pgbouncer!
  "Lets systemd restart PgBouncer if the clients cancel, because cancel requests can crash versions 1.18 to 1.20.
  In the other workloads, a PgBouncer that has crashed stays down, and rmctl status reports it."
  [test]
  (let [directory "/etc/systemd/system/pgbouncer.service.d"]
    (c/exec :mkdir :-p directory)
    (hosts/write! (str directory "/jepsen.conf")
                  (str "[Service]\nRestart=" (if (= :repeat (:workload test)) "on-failure" "no") "\n")))
  (c/exec :systemctl :daemon-reload))

(defn start-proxies! [test]
  (let [used?      (set (:routes test))
        data-hosts (plan/data-hosts (:members test))]
    (hosts/on test (proxy-host test)
      (when (used? :haproxy) (start-haproxy! data-hosts))
      (when (used? :pgbouncer)
        (supervise-pgbouncer! test)
        (start-pgbouncer! data-hosts)))))

(defn allow-console!
  "Gives this host's raftmgrd the password for PgBouncer's console."
  []
  (hosts/shell! "cat >>/etc/raftmgr/pgpass" (str "*:6432:pgbouncer:raftmgr:" password "\n")))

(defn direct-url [host port]
  (str "jdbc:postgresql://" host ":" port "/shop?user=app&connectTimeout=2"))

(defn url [test route]
  (case route
    :dsn       @(:dsn test)
    :haproxy   (direct-url (proxy-host test) 5000)
    :pgbouncer (str (direct-url (proxy-host test) 6432) "&prepareThreshold=0")
    :address   (direct-url (:virtual-address test) 5432)))
