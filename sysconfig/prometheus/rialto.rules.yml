# Alerts of a rialto stock exchange, from the metrics of rialto-serve (docs/monitor.md). In prometheus.yml:
#   rule_files: [rialto.rules.yml]
#   scrape_configs:
#     - job_name: rialto
#       scrape_interval: 5s
#       static_configs: [{ targets: ["127.0.0.1:9105"] }]
groups:
  - name: rialto
    rules:
      - alert: RialtoNotServing
        expr: rialto_should_serve == 1 and rialto_serving == 0
        for: 5s
        labels: { severity: critical }
        annotations:
          summary: The exchange does not serve, and a trading day is under way
          description: >-
            Look at `journalctl -u rialto -n 50`. systemd has started it again up to five times in a minute. When the cause
            is gone, run `systemctl reset-failed rialto; systemctl start rialto`: the day continues where it was.
      - alert: RialtoMetricsMissing
        expr: up{job="rialto"} == 0 or absent(up{job="rialto"})
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: rialto-serve does not answer, so nobody watches the exchange
          description: >-
            Trading is not affected. Look at `journalctl -u rialto-serve -n 50`, then run `systemctl restart rialto-serve`.
            Meanwhile `status.json` in the day's directory tells how the exchange is.
      - alert: RialtoStatusOld
        expr: rialto_status_age_seconds > 1
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: The exchange runs and has not written its status for more than a second
          description: >-
            Its disk is full or stands still: look at `df` and `journalctl -k`. Free some space; the exchange continues by
            itself.
      - alert: RialtoOrdersRefused
        expr: rialto_mode{mode="normal"} == 0
        labels: { severity: critical }
        annotations:
          summary: The exchange takes cancels only, or nothing, because its logs wait for the disk or its feed is 5 s behind
          description: >-
            `journalctl -u rialto | grep "the venue"` names the cause. The exchange takes orders again by itself once it has
            caught up: docs/incidents.md, "A limit is reached".
      - alert: RialtoBacklog
        expr: max by (instance) (rialto_log_backlog_ratio) > 0.25
        labels: { severity: warning }
        annotations:
          summary: More than a quarter of the logs' memory waits for the disk
          description: >-
            At 50% the exchange takes cancels only, at 90% nothing. Stop what else uses the disk (`iotop`), or free some
            space.
      - alert: RialtoArchiveStopped
        expr: rialto_archive_failed == 1
        labels: { severity: critical }
        annotations:
          summary: The disk reported an error, and the exchange has stopped archiving
          description: >-
            Orders are safe in memory until it is full. Look at `journalctl -k` for the disk's error, then restart the
            exchange before RialtoBacklog becomes critical: `systemctl restart rialto`. At durability "disk", restart it at once.
      - alert: RialtoWaitsForOperators
        expr: rialto_waits_for_operators == 1
        labels: { severity: critical }
        annotations:
          summary: A command crashed the exchange twice, and it has stopped before it
          description: >-
            Two operators have to void the command: docs/incidents.md, "A command crashes the exchange".
      - alert: RialtoCheckFailed
        expr: rialto_snapshot_diverged == 1
        labels: { severity: critical }
        annotations:
          summary: The shadow came to another result than the exchange
          description: >-
            Keep the day's directory. Run `rialto replay DAYDIR --verify` on another machine, and decide with its result
            whether to halt the market.
      - alert: RialtoUnservedBudget
        expr: rialto_day_unserved_seconds > 8.64
        labels: { severity: warning }
        annotations:
          summary: Today the exchange did not serve for more than 8.64 seconds, the budget of a day (99.99%)
          description: >-
            Nothing to repair now. Find the cause in `journalctl -u rialto` before the next day.
      - alert: RialtoFramesLost
        expr: >-
          increase(rialto_agent_events_total{agent=~"(nic|card).*",
          what=~"frames_(refused|crowded_out|too_long|missed|damaged)|kernel_lost"}[1m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Frames were refused or lost on their way through the card
          description: >-
            Brokers send lost orders again, which takes time. `journalctl -u rialto | grep "frames were"` names the cause.
      - alert: RialtoBypassMissed
        expr: >-
          increase(rialto_agent_events_total{agent=~"bypass.*",
          what=~"frames_(vanished|on_other_queues)|(received|sent)_by_kernel|queues_not_polled"}[1m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Datagrams do not take AF_XDP, so some brokers are slower than others
          description: >-
            `journalctl -u rialto | grep agents.bypass` names the likely cause. `rialto doctor` checks the card.
      - alert: RialtoAheadOfFeed
        expr: >-
          increase(rialto_agent_events_total{what="ahead_of_feed"}[1m]) > 0
          or increase(rialto_service_ahead_of_feed_total[1m]) > 0
        labels: { severity: warning }
        annotations:
          summary: Private messages may have left before their public ones
          description: >-
            The publisher made no progress for 100 ms, or a follower did not hear the leader. Note the time for your regulator.
            `rialto doctor` checks the CPUs.
      - alert: RialtoLineDown
        expr: >-
          rialto_line_up == 0 or increase(rialto_agent_events_total{agent="publisher",what=~"dropped_[ab]"}[1m]) > 0
          or increase(rialto_line_queue_drops_total[1m]) > 0
          or rialto_level_feed_up == 0 or increase(rialto_level_feed_dropped_total[1m]) > 0
        labels: { severity: warning }
        annotations:
          summary: A line of a feed has no link, or loses packets
          description: >-
            Subscribers depend on the other line, if that has an interface of its own.
            `journalctl -u rialto -u rialto-serve | grep feed` names the line and its address.
      - alert: RialtoFeedBehind
        expr: min by (instance) (rialto_line_lag_seconds) > 1
        labels: { severity: warning }
        annotations:
          summary: Both lines of the feed are more than a second behind, and reports wait for them
          description: >-
            At 5 s the exchange takes cancels only. Check the speed of the link and feed.line_bytes_per_second.
            `rialto bandwidth` shows what a day needs.
      - alert: RialtoOverloaded
        expr: increase(rialto_agent_events_total{agent="gateway_ingress",what="late_messages"}[1m]) > 0
        labels: { severity: critical }
        annotations:
          summary: The venue has refused new orders that were beyond an allowance, or would have waited longer than gateway.wait_max_ms
          description: >-
            Cancels pass. `rialto minutes` shows when the venue was slow, and `rialto doctor` which settings of the host are wrong.
      - alert: RialtoFirmsLimited
        expr: max_over_time(rialto_firms_limited[1m]) > 0
        labels: { severity: warning }
        annotations:
          summary: The venue is offered more than it carries, and limits what the busiest firms may send
          description: >-
            It keeps trading. `rialto_firm_allowance` and the operator's page name the firms.
      - alert: RialtoTableFilling
        expr: rialto_table_limit_ratio >= 0.75
        labels: { severity: warning }
        annotations:
          summary: A table that all firms share is filling up. At 1, the firm with the most places is refused
          description: >-
            The operator's page and `tables` in status.json name that firm. If its program is faulty, use `rialto admin block FIRM`.
      - alert: RialtoTableFull
        expr: rialto_table_places{what="used"} >= ignoring (what) rialto_table_places{what="all"}
        labels: { severity: critical }
        annotations:
          summary: A table that all firms share is full, so all of them are refused
          description: >-
            Cancel the orders of the firm that `tables` in status.json names. Set capacity.fair_use = true, or make the table larger, for the next day.
      - alert: RialtoSlow
        # Set the limit that your brokers expect. In a cluster it must be above the round trip between the voters.
        expr: rialto_inside_recent_seconds{percentile="99"} > 0.01
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: For a minute, more than 1% of the orders took over 10 ms from arrival to answer
          description: >-
            If `rialto_queue_wait_recent_seconds` is as high, the order path lacks CPU time: run `rialto doctor`.
            Otherwise the orders wait for the disk or for the other voters.
      - alert: RialtoRejects
        expr: >-
          rate(rialto_orders_total{what="rejected"}[1m]) > 1
          and rate(rialto_orders_total{what="rejected"}[1m]) > 10 * rate(rialto_orders_total{what="rejected"}[1h])
          and rialto_orders_total{what="rejected"} offset 30m
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Ten times as many orders are refused as in the last hour
          description: >-
            `rialto log DAYDIR --log event --follow | grep Rejected` shows whose they are, and why. Call that firm.
      - alert: RialtoServicesBehind
        expr: rialto_services_behind_seconds > 1 or rialto_services_log_unreadable == 1
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: Web pages, API and metrics show an old market
          description: >-
            Trading is not affected. Look at `journalctl -u rialto-serve`. If nothing is wrong there, the host needs more CPU
            for the services ([host] housekeeping).
      - alert: RialtoServiceDown
        expr: rialto_service_up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A service that has a process of its own does not run
          description: >-
            The label `service` names it. Look at `journalctl -u 'rialto-serve@*'`, and whether the disk of serve.data is full.
      - alert: RialtoServiceFailed
        expr: rialto_service_failed == 1
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: A service cannot write its database or its files
          description: >-
            Trading is not affected, and nothing is lost: the service tries again. `journalctl -u rialto-serve` says why, and
            docs/history.md or docs/postgres.md what to do.
      - alert: RialtoFirmCannotTrade
        expr: rialto_trade_firms_closed > 0 and on(instance) rialto_serving == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: A firm's orders over HTTP are refused, because its session is not logged in
          description: >-
            `journalctl -u rialto-serve` names the session and the reason: a wrong key, another program that uses the session, or
            a [[session]] that begins with the next trading day.
      - alert: RialtoDiskFull
        expr: rialto_disk_free_bytes < 0.1 * rialto_disk_size_bytes or rialto_disk_full_in_seconds < 2 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk with the trading days has less than 10% left, or is full within two days
          description: Copy old days to another disk with `rialto days copy`, then remove them with `rialto days remove`.
      - alert: RialtoNotReconciled
        expr: rialto_reports_not_reconciled > 0
        labels: { severity: critical }
        annotations:
          summary: The executions of a day do not explain the exchange's closing balances
          description: >-
            Do not settle that day. `journalctl -u rialto-serve` names it with the accounts that differ; docs/reports.md says what
            to do.
      - alert: RialtoReportsMissing
        expr: rialto_report_failed == 1 or rialto_reports_waiting > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: A day has ended, and its report for settlement is not there yet
          description: >-
            Trading is not affected. `journalctl -u rialto-serve` names the cause, such as a full disk. The report is made as soon
            as that is repaired.
      - alert: RialtoPostgresBehind
        expr: rialto_postgres_days_waiting > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: PostgreSQL lacks the report of a day that has ended
          description: >-
            Trading is not affected, and `rialto days remove` keeps these days. `journalctl -u rialto-serve` names the cause;
            docs/postgres.md says what to do.
      - alert: RialtoCertificateEnds
        expr: rialto_certificate_left_seconds < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: The certificate for trading over HTTP ends within 14 days
          description: Renew the files that serve.toml names, then run `systemctl reload rialto-serve`.
  # The limits are in [serve.regulation].
  - name: rialto-regulation
    rules:
      - alert: RialtoClockWrong
        expr: >-
          rialto_clock_error_seconds > rialto_clock_error_limit_seconds
          or rialto_clock_unsynchronised == 1 or rialto_clock_stepped == 1
        labels: { severity: warning }
        annotations:
          summary: In the last minute the host's clock was not synchronised, has jumped, or had an error above the limit
          description: >-
            The day's report shows this minute as a breach. Check chronyd or ptp4l, and run `rialto doctor`. A running exchange
            does not follow a jump: see docs/reports.md, "The clock".
      - alert: RialtoClockUnknown
        expr: rialto_clock_unmeasured == 1 unless rialto_clock_unsynchronised == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The daemon that sets the host's clock does not tell how far off it may be
          description: The day's report has these minutes as unknown. See docs/host.md, "The clock".
      - alert: RialtoClockNotRecorded
        expr: rialto_clock_record_failed == 1
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: The clock's error is not recorded, so the day's report shows these minutes as missing
          description: >-
            `journalctl -u rialto-serve` names the cause, such as a full disk, or a unit that refuses the system call adjtimex.
      - alert: RialtoHalfOfCapacity
        expr: 2 * rialto_day_busiest_second_messages >= rialto_capacity_messages
        labels: { severity: warning }
        annotations:
          summary: In one second of this day, members have sent half of the venue's capacity or more
          description: >-
            Measure the capacity again (docs/load.md), and add to it. Then raise serve.regulation.messages_per_second_max.
      - alert: RialtoOrderRatio
        expr: rialto_order_ratio_breaches > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A firm has too many unexecuted orders for each transaction in a symbol
          description: >-
            The metric `rialto_order_ratio_breach` has the worst cases. What counts is the ratio at the day's end, in ratios.csv.
  # Each host reports the cluster as its node sees it, and a node that is cut off hears nobody. So the leader
  # says who is lost. Give each cluster its own job.
  - name: rialto-cluster
    rules:
      - alert: RialtoNoLeader
        expr: min by (job) (rialto_cluster_level{level="no-leader"}) == 1
        for: 5s
        labels: { severity: critical }
        annotations:
          summary: The cluster has no leader, so orders get no answer
          description: >-
            `rialto cluster status` says which voter may lead, and why the others may not. Start the voters that are down. With
            failover = "manual", run `rialto cluster promote`.
      - alert: RialtoVoterLost
        expr: rialto_cluster_member_up{kind="voter"} == 0 and on (job, instance) rialto_cluster_role{role="leader"} == 1
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: Voter {{ $labels.node }} does not answer
          description: >-
            The loss of one more voter stops trading. Start this node again, or repair its network. It catches up by itself.
      - alert: RialtoNodeBehind
        expr: >-
          (rialto_cluster_member_lag_seconds > 1 or rialto_cluster_member_up{kind="copy"} == 0)
          and on (job, instance) rialto_cluster_role{role="leader"} == 1
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} is more than a second behind, or is a copy that does not answer
          description: >-
            What it lacks is lost if it has to become the exchange. Look at `rialto cluster status`, then at its network and disk.
      - alert: RialtoWatcherLost
        expr: rialto_cluster_watcher_up == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The node's watcher does not run
          description: >-
            If this node dies while it leads, the market waits for an election timeout. Restart the node when the service level is full.
      - alert: RialtoClocksDiffer
        expr: max by (job) (rialto_cluster_member_clock_offset_seconds) > 0.25
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The clocks of the nodes differ by more than 250 ms
          description: Check NTP or PTP on every node. `rialto cluster status --json` has the offset of each one.
