# Prometheus alerting rules for jeton. Add this file to `rule_files`.
groups:
  - name: jeton
    rules:
      - alert: JetonDown
        expr: up{job="jeton"} == 0
        for: 2m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} does not answer" }
      - alert: JetonLedgerNotReady
        expr: jeton_ledger_ready == 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} cannot count uses; see its log" }
      - alert: JetonLedgerDisk
        expr: jeton_ledger_disk_fault == 1
        for: 10s
        labels: { severity: page }
        annotations: { summary: "the ledger's disk on {{ $labels.instance }}: {{ $labels.fault }}" }
      - alert: JetonRevocationsNotInEffect
        expr: jeton_vpn_servers{state!="confirmed"} > 0 or jeton_gate_file_faults > 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "a VPN server may admit revoked devices; see `jeton status`" }
      # The next two leave out a node that is still starting, which JetonLedgerNotReady covers.
      - alert: JetonNoLeader
        expr: jeton_cluster_leader_known == 0 and jeton_cluster_staleness_seconds
        for: 10s
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} has no leader: is a majority of the voters running, and can they reach each other?" }
      - alert: JetonStale
        expr: jeton_cluster_stale == 1 and jeton_cluster_staleness_seconds
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} is cut off from the other nodes and delivers nothing" }
      - alert: JetonMemberUnreachable
        expr: jeton_cluster_member_reachable == 0 and on (job, instance) jeton_faults{name="node-silent"}
        for: 1m
        labels: { severity: page }
        annotations: { summary: "the leader {{ $labels.instance }} does not hear from node {{ $labels.node }}" }
      - alert: JetonLearnerUnreachable
        expr: jeton_warnings{name="node-silent"} > 0
        for: 10m
        labels: { severity: warn }
        annotations: { summary: "a learner without a VPN server does not answer; see `jeton status`" }
      - alert: JetonEvenVoters
        expr: jeton_cluster_members{role="voter"} % 2 == 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "the number of voters is even: promote or demote one, see `jeton cluster status`" }
      - alert: JetonClockOff
        expr: jeton_cluster_clock_off == 1 or abs(jeton_cluster_member_clock_offset_seconds) > 30
        for: 1m
        labels: { severity: warn }
        annotations: { summary: "{{ $labels.instance }} sees a wrong clock: run NTP, see `jeton cluster status`" }
      - alert: JetonMemberBehind
        expr: jeton_cluster_member_lag > 1000
        for: 5m
        labels: { severity: warn }
        annotations: { summary: "node {{ $labels.node }} does not catch up" }
      - alert: JetonLeaderChanges
        expr: changes(jeton_cluster_term[15m]) > 3
        labels: { severity: warn }
        annotations: { summary: "the leader changes repeatedly: is the network or a disk slow?" }
      - alert: JetonLedgerFails
        expr: increase(jeton_ledger_commit_failures_total[5m]) > 0
        labels: { severity: page }
        annotations: { summary: "ledger changes fail on {{ $labels.instance }}" }
      - alert: JetonLedgerSlow
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(jeton_ledger_commit_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warn }
        annotations: { summary: "1 in 100 commits on {{ $labels.instance }} takes longer than 0.5 s" }
      - alert: JetonCertificateExpires
        expr: jeton_certificate_expiry_timestamp_seconds - time() < 14 * 86400 unless jeton_acme_failed == 0
        labels: { severity: warn }
        annotations: { summary: "the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}" }
      - alert: JetonCertificateRefused
        expr: jeton_certificate_refused == 1
        for: 1m
        labels: { severity: page }
        annotations: { summary: "clients refuse the certificate of {{ $labels.instance }}; see `jeton cluster status`" }
      - alert: JetonLinksDead
        expr: jeton_link_check{state="dead"} == 1 unless on (job, instance) jeton_certificate_refused == 1
        for: 5m
        labels: { severity: page }
        annotations: { summary: "no link works, says {{ $labels.instance }}; see `jeton status`" }
      - alert: JetonVpnServerDown
        expr: jeton_faults{name="server-not-running"} > 0
        for: 5m
        labels: { severity: page }
        annotations: { summary: "no VPN server runs on {{ $labels.instance }}, so nobody can connect" }
      - alert: JetonExpiryInLastWeek
        expr: jeton_faults{name=~"certificate-expires|crl-expires|links-certificate-overdue"} > 0
        for: 10m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.name }} on {{ $labels.instance }} needs action now; see `jeton status`" }
      - alert: JetonJobOverdue
        expr: jeton_faults{name="job-overdue"} > 0
        for: 10m
        labels: { severity: page }
        annotations: { summary: "a timer's job on {{ $labels.instance }} has stopped succeeding; see `jeton status`" }
      - alert: JetonVpnFault
        expr: jeton_vpn_faults > 0
        for: 1m
        labels: { severity: page }
        annotations: { summary: "{{ $labels.finding }} on {{ $labels.instance }}: profiles do not connect, or revoked ones do; see `jeton config check`" }
      - alert: JetonVpnWarning
        expr: jeton_vpn_warnings > 0
        for: 1h
        labels: { severity: warn }
        annotations: { summary: "{{ $labels.finding }} on {{ $labels.instance }}; see `jeton config check`" }
      # Leave this alert out if users sign in: their devices expire all the time.
      - alert: JetonDownloadsExpire
        expr: max by (job) (jeton_download_certificates_expiring) > 0
        for: 1h
        labels: { severity: info }
        annotations: { summary: "{{ $value }} VPN profiles expire within 21 days: see `jeton device renew --help`" }
      - alert: JetonNonceTwice
        expr: increase(jeton_refusals_total{reason="contradiction"}[1h]) > 0
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} received two tokens with one nonce" }
      - alert: JetonProfilesUnreadable
        expr: increase(jeton_refusals_total{reason=~"profile-unreadable|unknown-client"}[10m]) > 0
        labels: { severity: page }
        annotations: { summary: "{{ $labels.instance }} rejects valid links: {{ $labels.reason }}" }
      - alert: JetonUsedUpLinks
        expr: sum by (instance) (increase(jeton_refusals_total{reason="used-up"}[1h])) > 20
        labels: { severity: warn }
        annotations: { summary: "many links are opened after they were used up: have they leaked?" }
      - alert: JetonLedgerSetBack
        expr: jeton_ledger_set_back == 1
        labels: { severity: warn }
        annotations: { summary: "jeton's data was rolled back: see jeton status" }
      - alert: JetonAuditLinesLost
        expr: increase(jeton_audit_lines_lost_total[10m]) > 0
        labels: { severity: warn }
        annotations: { summary: "the audit log of {{ $labels.instance }} has gaps: is its disk full?" }
      - alert: JetonKeysChanged
        expr: changes(jeton_trusted_keys[15m]) > 0
        labels: { severity: info }
        annotations: { summary: "the {{ $labels.purpose }} keys that {{ $labels.instance }} trusts have changed" }
