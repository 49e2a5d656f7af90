"""The settings of PostgreSQL that a case may draw, and why the others of their categories are not drawn."""

# The first major version that has the setting, and its values beside the default.
DRAWN = {
    # WAL
    "wal_level": (13, "logical"),
    "wal_buffers": (13, "32kB", "4MB"),
    "wal_compression": (13, "on"),
    "wal_init_zero": (13, "off"),
    "wal_recycle": (13, "off"),
    "wal_log_hints": (13, "on"),
    "wal_sync_method": (13, "fsync", "open_datasync"),
    "wal_writer_delay": (13, "10ms", "10s"),
    "wal_writer_flush_after": (13, "0", "64MB"),
    "wal_skip_threshold": (13, "0"),
    "commit_delay": (13, "2000"),
    "commit_siblings": (13, "0"),
    "synchronous_commit": (13, "remote_write", "remote_apply"),
    "track_commit_timestamp": (13, "on"),
    "summarize_wal": (17, "on"),
    "wal_summary_keep_time": (17, "0", "1min"),
    # checkpoints and the archive
    "checkpoint_timeout": (13, "30s", "1d"),
    "checkpoint_completion_target": (13, "0.1", "1"),
    "checkpoint_flush_after": (13, "0"),
    "max_wal_size": (13, "32MB", "4GB"),
    "min_wal_size": (13, "32MB"),
    "archive_timeout": (13, "3s", "1h"),
    "bgwriter_delay": (13, "10ms", "10s"),
    "bgwriter_lru_maxpages": (13, "0"),
    # recovery and promotion
    "archive_cleanup_command": (13, "true"),
    "recovery_end_command": (13, "true"),
    "recovery_prefetch": (15, "off"),
    "wal_decode_buffer_size": (15, "64kB", "4MB"),
    "data_sync_retry": (13, "on"),
    "restart_after_crash": (13, "off"),
    "remove_temp_files_after_crash": (14, "off"),
    "io_method": (18, "sync"),
    "file_copy_method": (18, "clone"),
    # replication
    "hot_standby_feedback": (13, "on"),
    "max_standby_archive_delay": (13, "0", "-1"),
    "max_standby_streaming_delay": (13, "0", "-1"),
    "wal_keep_size": (13, "1GB"),
    "max_slot_wal_keep_size": (13, "1GB"),
    "idle_replication_slot_timeout": (18, "1h"),
    "max_wal_senders": (13, "32"),
    "max_replication_slots": (13, "32"),
    "max_logical_replication_workers": (13, "0"),
    "sync_replication_slots": (17, "on"),
    "wal_receiver_create_temp_slot": (13, "on"),
    "wal_receiver_status_interval": (13, "0", "1min"),
    "wal_receiver_timeout": (13, "0", "2s"),
    "wal_retrieve_retry_interval": (13, "100ms", "1min"),
    "wal_sender_timeout": (13, "0", "3s"),
    "wal_sender_shutdown_timeout": (19, "0"),
    # logins and sessions
    "ssl": (13, "on"),
    "ssl_min_protocol_version": (13, "TLSv1.3"),
    "password_encryption": (13, "md5"),
    "scram_iterations": (16, "1"),
    "authentication_timeout": (13, "2s", "10min"),
    "max_connections": (13, "40", "200"),
    "superuser_reserved_connections": (13, "0", "10"),
    "reserved_connections": (16, "5"),
    "client_connection_check_interval": (14, "200ms"),
    "tcp_keepalives_idle": (13, "1"),
    "tcp_keepalives_interval": (13, "1"),
    "tcp_keepalives_count": (13, "2"),
    "tcp_user_timeout": (13, "2000"),
    "statement_timeout": (13, "2s"),
    "lock_timeout": (13, "500ms"),
    "transaction_timeout": (17, "3s"),
    "idle_session_timeout": (14, "2s"),
    "idle_in_transaction_session_timeout": (13, "1s"),
    "default_transaction_isolation": (13, "repeatable read", "serializable"),
    "exit_on_error": (13, "on"),
    "allow_alter_system": (17, "off"),
    # what else writes WAL, or is a process that a stop or a promotion may wait for
    "autovacuum": (13, "off"),
    "autovacuum_naptime": (13, "2s"),
    "max_worker_processes": (13, "0", "16"),
    "shared_buffers": (13, "2MB"),
    "logging_collector": (13, "off"),
    "update_process_title": (13, "off"),
    "cluster_name": (13, "main"),
}

# The test's own clients do without these, by ALTER ROLE. raftmgr's role gets them.
NOT_FOR_CLIENTS = {"statement_timeout": "0", "lock_timeout": "0", "transaction_timeout": "0", "idle_session_timeout": "0",
                   "idle_in_transaction_session_timeout": "0", "default_transaction_isolation": "read committed",
                   "exit_on_error": "off"}

# Each setting in these categories of pg_settings is drawn, or matches a pattern below. A control holds that.
CATEGORIES = ("Write-Ahead Log", "Replication", "Connections and Authentication", "Error Handling")
NOT_DRAWN = {
    "the installation sets it": "archive_mode archive_command restore_command listen_addresses port unix_socket_*",
    "raftmgr owns it; the event alter-system changes some": "primary_* synchronous_standby_names synchronized_standby_slots"
                                                            " hot_standby recovery_target* recovery_min_apply_delay",
    "the guarantees assume its default": "fsync full_page_writes",
    "it syncs the whole file system, which all cases share": "recovery_init_sync_method",
    "it needs a library or a service that the tests lack": "archive_library bonjour* krb_* gss_* oauth_*",
    "it only chooses files and ciphers of TLS": "ssl_*",
    "it only changes a message": "checkpoint_warning md5_password_warnings password_expiration_warning_threshold",
    "no case is a subscriber or decodes WAL": "max_active_replication_origins max_*_per_subscription max_repack_*"
                                              " output_plugin_libraries",
}
