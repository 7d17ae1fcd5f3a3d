# promtool test rules: what operators are told when the exchange dies, and that a quiet day tells them nothing.
rule_files: [../../sysconfig/prometheus/rialto.rules.yml]
evaluation_interval: 5s
tests:
  - name: the exchange dies after a minute, with its day under way
    interval: 5s
    input_series:
      - { series: 'up{job="rialto",instance="a"}', values: "1x24" }
      - { series: 'rialto_should_serve{job="rialto",instance="a"}', values: "1x24" }
      - { series: 'rialto_serving{job="rialto",instance="a"}', values: "1x11 0x12" }
      - { series: 'rialto_day_unserved_seconds{job="rialto",instance="a"}', values: "0x11 0+5x12" }
    alert_rule_test:
      - { eval_time: 55s, alertname: RialtoNotServing }
      - eval_time: 70s
        alertname: RialtoNotServing
        exp_alerts:
          - exp_labels: { severity: critical, job: rialto, instance: a }
            exp_annotations:
              summary: The exchange does not serve, and a trading day is under way
              description: >-
                Look at `journalctl -u rialto -n 50`. systemd has started it again up to five times in a minute. When the cause
                is gone, run `systemctl reset-failed rialto; systemctl start rialto`: the day continues where it was.
      - { eval_time: 65s, alertname: RialtoUnservedBudget }
      - eval_time: 80s
        alertname: RialtoUnservedBudget
        exp_alerts:
          - exp_labels: { severity: warning, job: rialto, instance: a }
            exp_annotations:
              summary: Today the exchange did not serve for more than 8.64 seconds, the budget of a day (99.99%)
              description: Nothing to repair now. Find the cause in `journalctl -u rialto` before the next day.
  - name: steady rejections in a new time series are no surge
    interval: 5s
    input_series:
      - { series: 'rialto_orders_total{job="rialto",instance="a",what="rejected"}', values: "0+50x60" }
    alert_rule_test:
      - { eval_time: 2m, alertname: RialtoRejects }
  - name: a weekend, and the services gone with it
    interval: 5s
    input_series:
      - { series: 'up{job="rialto",instance="a"}', values: "1x11 0x24" }
      - { series: 'rialto_should_serve{job="rialto",instance="a"}', values: "0x11" }
      - { series: 'rialto_serving{job="rialto",instance="a"}', values: "0x11" }
    alert_rule_test:
      - { eval_time: 50s, alertname: RialtoNotServing }
      - { eval_time: 50s, alertname: RialtoMetricsMissing }
      - eval_time: 100s
        alertname: RialtoMetricsMissing
        exp_alerts:
          - exp_labels: { severity: critical, job: rialto, instance: a }
            exp_annotations:
              summary: rialto-serve does not answer, so nobody watches the exchange
              description: >-
                Trading is not affected. Look at `journalctl -u rialto-serve -n 50`, then run `systemctl restart rialto-serve`.
                Meanwhile `status.json` in the day's directory tells how the exchange is.
  - name: host a stalls for 10 s, host b stays slow
    interval: 5s
    input_series:
      - { series: 'rialto_inside_recent_seconds{job="rialto",instance="a",percentile="99"}', values: "0.0001x9 0.05x1 0.0001x12" }
      - { series: 'rialto_inside_recent_seconds{job="rialto",instance="b",percentile="99"}', values: "0.0001x9 0.05x14" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoSlow"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="b"}', value: 1 }]
  - name: host a refuses orders now, host b did so a while ago
    interval: 5s
    input_series:
      - { series: 'rialto_agent_events_total{job="rialto",instance="a",agent="gateway_ingress",what="late_messages"}', values: "0x20 70x3" }
      - { series: 'rialto_agent_events_total{job="rialto",instance="b",agent="gateway_ingress",what="late_messages"}', values: "0 70x23" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoOverloaded"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]
  - name: host a has limited three firms for a moment, host b none
    interval: 5s
    input_series:
      - { series: 'rialto_firms_limited{job="rialto",instance="a"}', values: "0x14 3 0x8" }
      - { series: 'rialto_firms_limited{job="rialto",instance="b"}', values: "0x24" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoFirmsLimited"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]
  - name: one firm of host a has half of the orders, host b has a full table, host c is calm
    interval: 5s
    input_series:
      - { series: 'rialto_table_limit_ratio{job="rialto",instance="a",table="orders"}', values: "1x24" }
      - { series: 'rialto_table_limit_ratio{job="rialto",instance="c",table="orders"}', values: "0.74x24" }
      - { series: 'rialto_table_places{job="rialto",instance="a",table="orders",what="used"}', values: "501x24" }
      - { series: 'rialto_table_places{job="rialto",instance="a",table="orders",what="all"}', values: "1000x24" }
      - { series: 'rialto_table_places{job="rialto",instance="b",table="orders",what="used"}', values: "1000x24" }
      - { series: 'rialto_table_places{job="rialto",instance="b",table="orders",what="all"}', values: "1000x24" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoTableFilling"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoTableFull"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="b"}', value: 1 }]
  - name: brokers of host a miss the bypass, host b only resolves addresses; reports of host c and FIX of host d are early
    interval: 5s
    input_series:
      - { series: 'rialto_agent_events_total{job="rialto",instance="a",agent="bypass",what="received_by_kernel"}', values: "0+5x24" }
      - { series: 'rialto_agent_events_total{job="rialto",instance="b",agent="bypass",what="sent_unresolved"}', values: "0+5x24" }
      - { series: 'rialto_agent_events_total{job="rialto",instance="c",agent="gateway_egress",what="ahead_of_feed"}', values: "0x20 7x3" }
      - { series: 'rialto_service_ahead_of_feed_total{job="rialto",instance="d",service="gateways"}', values: "0x20 7x3" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoBypassMissed"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="a"}', value: 1 }]
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoAheadOfFeed"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="c"}', value: 1 }, { labels: '{instance="d"}', value: 1 }]
  - name: a line of host a has no link, one of host b is slow, host c has mended its line, both of host d lag
    interval: 5s
    input_series:
      - { series: 'rialto_line_up{job="rialto",instance="a",line="b"}', values: "1x9 0x14" }
      - { series: 'rialto_agent_events_total{job="rialto",instance="b",agent="publisher",what="dropped_a"}', values: "0+5x24" }
      - { series: 'rialto_agent_events_total{job="rialto",instance="c",agent="publisher",what="dropped_a"}', values: "0 9x23" }
      - { series: 'rialto_line_lag_seconds{job="rialto",instance="b",line="a"}', values: "2x24" }
      - { series: 'rialto_line_lag_seconds{job="rialto",instance="b",line="b"}', values: "0x24" }
      - { series: 'rialto_line_lag_seconds{job="rialto",instance="d",line="a"}', values: "2x24" }
      - { series: 'rialto_line_lag_seconds{job="rialto",instance="d",line="b"}', values: "2x24" }
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoFeedBehind"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="d"}', value: 1 }]
      - expr: count by (instance) (ALERTS{alertstate="firing",alertname="RialtoLineDown"})
        eval_time: 115s
        exp_samples: [{ labels: '{instance="a"}', value: 1 }, { labels: '{instance="b"}', value: 1 }]
  - name: voter 3 and copy 4 are lost, copy 5 is behind, a clock is wrong, host b is cut off and has no watcher; later nobody leads
    interval: 5s
    input_series:
      - { series: 'rialto_cluster_level{job="rialto",instance="a",level="no-leader"}', values: "0x19 1x4" }
      - { series: 'rialto_cluster_level{job="rialto",instance="b",level="no-leader"}', values: "1x24" }
      - { series: 'rialto_cluster_role{job="rialto",instance="a",role="leader"}', values: "1x24" }
      - { series: 'rialto_cluster_role{job="rialto",instance="b",role="leader"}', values: "0x24" }
      - { series: 'rialto_cluster_member_up{job="rialto",instance="a",node="2",kind="voter"}', values: "1x24" }
      - { series: 'rialto_cluster_member_up{job="rialto",instance="a",node="3",kind="voter"}', values: "0x24" }
      - { series: 'rialto_cluster_member_up{job="rialto",instance="a",node="4",kind="copy"}', values: "0x24" }
      - { series: 'rialto_cluster_member_up{job="rialto",instance="b",node="2",kind="voter"}', values: "0x24" }
      - { series: 'rialto_cluster_member_lag_seconds{job="rialto",instance="a",node="5",kind="copy"}', values: "2x24" }
      - { series: 'rialto_cluster_member_clock_offset_seconds{job="rialto",instance="a",node="2"}', values: "0.3x24" }
      - { series: 'rialto_cluster_watcher_up{job="rialto",instance="a"}', values: "1x24" }
      - { series: 'rialto_cluster_watcher_up{job="rialto",instance="b"}', values: "0x24" }
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing",alertname!="RialtoMetricsMissing"})
        eval_time: 90s
        exp_samples:
          - { labels: '{alertname="RialtoVoterLost",node="3"}', value: 1 }
          - { labels: '{alertname="RialtoNodeBehind",node="4"}', value: 1 }
          - { labels: '{alertname="RialtoNodeBehind",node="5"}', value: 1 }
          - { labels: '{alertname="RialtoWatcherLost"}', value: 1 }
          - { labels: '{alertname="RialtoClocksDiffer"}', value: 1 }
      - expr: count(ALERTS{alertstate="firing",alertname="RialtoNoLeader"})
        eval_time: 110s
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: hosts a to d have a wrong or unrecorded clock, e is at half of its capacity, f has a breach; g is at each limit; h has an unknown clock
    interval: 1m
    input_series:
      - { series: 'rialto_clock_error_seconds{job="rialto",instance="a"}', values: "0.000101x6" }
      - { series: 'rialto_clock_error_limit_seconds{job="rialto",instance="a"}', values: "0.0001x6" }
      - { series: 'rialto_clock_unsynchronised{job="rialto",instance="b"}', values: "1x6" }
      - { series: 'rialto_clock_unmeasured{job="rialto",instance="b"}', values: "1x6" }
      - { series: 'rialto_clock_unmeasured{job="rialto",instance="h"}', values: "1x6" }
      - { series: 'rialto_clock_stepped{job="rialto",instance="c"}', values: "1x6" }
      - { series: 'rialto_clock_record_failed{job="rialto",instance="d"}', values: "1x6" }
      - { series: 'rialto_day_busiest_second_messages{job="rialto",instance="e"}', values: "500x6" }
      - { series: 'rialto_capacity_messages{job="rialto",instance="e"}', values: "1000x6" }
      - { series: 'rialto_order_ratio_breaches{job="rialto",instance="f"}', values: "1x6" }
      - { series: 'rialto_clock_error_seconds{job="rialto",instance="g"}', values: "0.0001x6" }
      - { series: 'rialto_clock_error_limit_seconds{job="rialto",instance="g"}', values: "0.0001x6" }
      - { series: 'rialto_day_busiest_second_messages{job="rialto",instance="g"}', values: "499x6" }
      - { series: 'rialto_capacity_messages{job="rialto",instance="g"}', values: "1000x6" }
      - { series: 'rialto_order_ratio_breaches{job="rialto",instance="g"}', values: "1x2 0x3" }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing",alertname!="RialtoMetricsMissing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="RialtoClockWrong",instance="a"}', value: 1 }
          - { labels: '{alertname="RialtoClockWrong",instance="b"}', value: 1 }
          - { labels: '{alertname="RialtoClockWrong",instance="c"}', value: 1 }
          - { labels: '{alertname="RialtoClockUnknown",instance="h"}', value: 1 }
          - { labels: '{alertname="RialtoClockNotRecorded",instance="d"}', value: 1 }
          - { labels: '{alertname="RialtoHalfOfCapacity",instance="e"}', value: 1 }
          - { labels: '{alertname="RialtoOrderRatio",instance="f"}', value: 1 }
