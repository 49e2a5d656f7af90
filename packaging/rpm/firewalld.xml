<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>raftmgr</short>
  <description>The port on which the members of a raftmgr cluster reach each other. A named cluster has another one.</description>
  <port protocol="tcp" port="7654"/>
</service>
