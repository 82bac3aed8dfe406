// The rules of infra/prometheus for Azure's managed Prometheus. Deploy them once for each workspace.
@description('The resource ID of the Azure Monitor workspace.')
param workspace string

@description('The location of the workspace.')
param location string = resourceGroup().location

@description('The resource ID of the action group that is notified.')
param actionGroup string

@description('Names of alerts to turn off, separated by commas.')
param without string = ''

param name string = 'quicksilver'

// A limit of Azure.
var rulesPerGroup = 20

// The chart copies the labels that Azure's collector removes.
func relabel(text string) string => replace(text, 'otel_scope_', 'qs_')

// Azure does not document the series ALERTS, by which this alert outlasts the series of its hub. Here it lasts a day.
func translate(expression string) string =>
  relabel(replace(expression, 'ALERTS{alertname="QuicksilverNoLeader"}', 'last_over_time(quicksilver_raft_leader[1d])'))

var source array = loadYamlContent('../prometheus/quicksilver.rules.yml').groups[0].rules
var records = map(filter(source, rule => contains(rule, 'record')), rule => { record: rule.record, expression: translate(rule.expr) })
var alerts = map(filter(source, rule => contains(rule, 'alert')), rule => {
  alert: rule.alert
  enabled: !contains(map(split(without, ','), one => trim(one)), rule.alert)
  expression: translate(rule.expr)
  // Azure evaluates once a minute.
  ...(contains(rule, 'for') ? { for: 'PT${toUpper(replace(rule.for, '30s', '1m'))}' } : {})
  severity: rule.labels.severity == 'critical' ? 0 : 2
  labels: rule.labels
  annotations: { summary: relabel(rule.annotations.summary) }
  actions: [{ actionGroupId: actionGroup }]
  resolveConfiguration: { autoResolved: true, timeToResolve: 'PT5M' }
})
var rules = concat(records, alerts)

resource groups 'Microsoft.AlertsManagement/prometheusRuleGroups@2023-03-01' = [
  for i in range(0, (length(rules) + rulesPerGroup - 1) / rulesPerGroup): {
    name: '${name}-${i + 1}'
    location: location
    properties: {
      // Without clusterName, so that the rules see all members of a hub in several clusters.
      scopes: [workspace]
      enabled: true
      interval: 'PT1M'
      rules: take(skip(rules, i * rulesPerGroup), rulesPerGroup)
    }
  }
]
