using System.CommandLine;
using Quicksilver.Cli;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests.Documents;

/// <summary>
/// Goal: what documents tell people to type works. Method: the commands in the <c>sh</c> blocks of all documents. Those of <c>qs</c> are parsed by its own
/// command tree, and each of its commands is run by a test. Others that name a file of this repository are in a list here, with the test that runs
/// them or the reason why none does. Programs of other projects are taken as they are.
/// </summary>
public sealed class CommandTests
{
    private const string DotnetQs = "dotnet run --project src/Cli -- ";

    /// <summary>What documents say in capitals, and what somebody may type there.</summary>
    private static readonly Dictionary<string, string> Samples = new()
    {
        ["ANOTHER-HUB-NODE"] = "127.0.0.1:30010",
        ["HUB-NODE"] = "127.0.0.1:30000",
        ["HOST:RAFTPORT"] = "127.0.0.1:32003",
        ["NODE"] = "hub-2",
        ["CLIENT-ID"] = "dashboard",
        ["KEYSPACE"] = "flags",
        ["KEY"] = "checkout",
        ["VALUE"] = "on",
        ["PREFIX"] = "check",
        ["REVISION"] = "7",
        ["FILE"] = "flags.jsonl",
        ["BACKUP"] = "backup",
        ["DATA"] = "data",
        ["HISTORY"] = "ffffffff6b2c1d009f3a5c7e1b2d4f60",
        ["HOST:PORT"] = "127.0.0.1:30000",
        ["2026-12-23T18:00:00Z"] = "2026-12-23T18:00:00Z",
        ["2027-01-04T09:00+01:00"] = "2027-01-04T09:00+01:00",
    };

    /// <summary>The commands of <c>qs</c>, and a test that runs each against a cluster.</summary>
    private static readonly Dictionary<string, string> RunBy = new()
    {
        ["login"] = "A_person_signs_in_works_and_signs_out",
        ["logout"] = "A_person_signs_in_works_and_signs_out",
        ["certificates init"] = "Certificates_are_made_listed_and_renewed",
        ["certificates node"] = "Certificates_are_made_listed_and_renewed",
        ["certificates application"] = "Certificates_are_made_listed_and_renewed",
        ["certificates revoke"] = "Key_certificate_and_authority_are_replaced_and_the_old_ones_are_rejected",
        ["certificates revoked"] = "Key_certificate_and_authority_are_replaced_and_the_old_ones_are_rejected",
        ["access keys"] = "Key_certificate_and_authority_are_replaced_and_the_old_ones_are_rejected",
        ["access remove-key"] = "Key_certificate_and_authority_are_replaced_and_the_old_ones_are_rejected",
        ["certificates show"] = "Certificates_are_made_listed_and_renewed",
        ["certificates renew"] = "Certificates_are_made_listed_and_renewed",
        ["access add"] = "Every_cell_of_the_table_is_as_it_says",
        ["access role"] = "Every_cell_of_the_table_is_as_it_says",
        ["access remove"] = "Every_cell_of_the_table_is_as_it_says",
        ["access grant"] = "Grant_changes_only_what_it_names",
        ["access set"] = "Rights_and_keys_are_changed_and_count_at_once",
        ["access key"] = "Rights_and_keys_are_changed_and_count_at_once",
        ["access list"] = "Rights_and_keys_are_changed_and_count_at_once",
        ["access token"] = "Rights_and_keys_are_changed_and_count_at_once",
        ["access whoami"] = "Qs_does_with_credentials_what_they_permit_and_says_what_needs_a_certificate",
        ["access secret add"] = "Secrets_open_metrics_and_nothing_else_and_are_revoked_one_by_one",
        ["access secret list"] = "Secrets_open_metrics_and_nothing_else_and_are_revoked_one_by_one",
        ["access secret remove"] = "Secrets_open_metrics_and_nothing_else_and_are_revoked_one_by_one",
        ["access trust"] = "Qs_trusts_explains_and_distrusts_tokens_and_the_audit_names_their_user",
        ["access distrust"] = "Qs_trusts_explains_and_distrusts_tokens_and_the_audit_names_their_user",
        ["access explain"] = "Qs_trusts_explains_and_distrusts_tokens_and_the_audit_names_their_user",
        ["access issuer add"] = "Bad_issuers_rules_and_tokens_are_rejected_and_no_token_is_logged",
        ["access issuer set-url"] = "The_advised_command_gives_the_rules_to_the_new_URL_and_ends_the_old_tokens",
        ["access issuer remove"] = "Bad_issuers_rules_and_tokens_are_rejected_and_no_token_is_logged",
        ["audit"] = "Rights_and_keys_are_changed_and_count_at_once",
        ["rollout set"] = "A_change_reaches_one_ring_after_another_over_every_protocol",
        ["rollout next"] = "A_change_reaches_one_ring_after_another_over_every_protocol",
        ["rollout wait"] = "A_change_reaches_one_ring_after_another_over_every_protocol",
        ["rollout diff"] = "A_change_reaches_one_ring_after_another_over_every_protocol",
        ["rollout status"] = "An_abort_takes_a_change_back_and_a_pushed_key_stays",
        ["rollout abort"] = "An_abort_takes_a_change_back_and_a_pushed_key_stays",
        ["rollout push"] = "An_abort_takes_a_change_back_and_a_pushed_key_stays",
        ["rollout resume"] = "An_abort_takes_a_change_back_and_a_pushed_key_stays",
        ["rollout discard"] = "An_abort_takes_a_change_back_and_a_pushed_key_stays",
        ["rollout off"] = "What_cannot_be_staged_is_refused_and_staging_ends_without_a_loss",
        ["guard set"] = "Guards_are_shown_set_refuse_and_are_overridden_over_every_protocol",
        ["guard list"] = "Guards_are_shown_set_refuse_and_are_overridden_over_every_protocol",
        ["guard remove"] = "Guards_are_shown_set_refuse_and_are_overridden_over_every_protocol",
        ["archive list"] = "Archives_are_listed_and_deleted_beside_a_running_node",
        ["archive delete"] = "Archives_are_listed_and_deleted_beside_a_running_node",
        ["flag list"] = "Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node",
        ["flag show"] = "Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node",
        ["flag on"] = "Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node",
        ["flag off"] = "Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node",
        ["flag percent"] = "Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node",
        ["flag target"] = "Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node",
        ["flag variant"] = "Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node",
        ["flag eval"] = "Qs_edits_flags_keeps_unknown_fields_and_evaluates_as_a_node",
        ["flag schedule"] = "A_schedule_a_percentage_and_an_exclusion_limit_each_other",
        ["hub upgrade"] = "Nodes_are_upgraded_one_by_one_and_no_call_fails",
        ["keyspace create"] = "Outcomes_are_json_and_exit_codes",
        ["keyspace delete"] = "Outcomes_are_json_and_exit_codes",
        ["keyspace list"] = "Keyspaces_members_and_lag_are_listed_for_people_and_scripts",
        ["keyspace undelete"] = "A_deleted_keyspace_comes_back_and_no_newer_key_is_overwritten",
        ["keyspace update"] = "Settings_are_changed_and_count_for_the_next_write",
        ["put"] = "Outcomes_are_json_and_exit_codes",
        ["get"] = "Outcomes_are_json_and_exit_codes",
        ["delete"] = "A_prefix_is_deleted_only_by_who_is_sure_and_others_hear_how_many_keys_it_has",
        ["scan"] = "A_prefix_is_deleted_only_by_who_is_sure_and_others_hear_how_many_keys_it_has",
        ["history"] = "Tools_list_what_was_show_what_an_undo_would_change_and_do_it_when_told",
        ["undo"] = "Tools_list_what_was_show_what_an_undo_would_change_and_do_it_when_told",
        ["watch"] = "A_watch_goes_on_from_its_cursor_in_another_process_and_ends_with_its_keyspace",
        ["import"] = "An_import_names_bad_lines_goes_on_and_can_be_run_again",
        ["plan"] = "Plan_shows_differences_and_apply_makes_them",
        ["apply"] = "Plan_shows_differences_and_apply_makes_them",
        ["export"] = "Keys_and_values_of_any_bytes_go_round",
        ["backup"] = "Every_revision_is_restored_as_the_cluster_had_it_and_a_lost_hub_goes_on_from_one",
        ["backup verify"] = "Every_revision_is_restored_as_the_cluster_had_it_and_a_lost_hub_goes_on_from_one",
        ["restore"] = "Every_revision_is_restored_as_the_cluster_had_it_and_a_lost_hub_goes_on_from_one",
        ["dashboard"] = "Without_any_node_the_command_starts_lets_in_and_says_what_it_tries",
        ["status"] = "Status_has_one_object_per_node_with_what_scripts_read",
        ["lag"] = "Keyspaces_members_and_lag_are_listed_for_people_and_scripts",
        ["readers"] = "Application_reports_its_revision_its_health_and_its_shutdown",
        ["rollout probe"] = "Probe_reports_the_exit_code_and_its_shutdown",
        ["replication status"] = "Qs_steers_a_region_and_a_node_behind_the_gateway_of_another",
        ["replication pause"] = "Qs_steers_a_region_and_a_node_behind_the_gateway_of_another",
        ["replication resume"] = "Qs_steers_a_region_and_a_node_behind_the_gateway_of_another",
        ["replication source"] = "Qs_steers_a_region_and_a_node_behind_the_gateway_of_another",
        ["verify"] = "The_list_imported_at_us_answers_at_eu_and_exports_alike_everywhere",
        ["node retire"] = "A_node_that_is_gone_is_a_problem_also_after_a_restart_of_the_hub_until_it_is_retired",
        ["region shard set"] = "Qs_shards_a_region_moves_its_shards_and_restores_full_copies",
        ["region shard join"] = "Qs_shards_a_region_moves_its_shards_and_restores_full_copies",
        ["region shard leave"] = "Qs_shards_a_region_moves_its_shards_and_restores_full_copies",
        ["region shard replace"] = "Qs_shards_a_region_moves_its_shards_and_restores_full_copies",
        ["region shard resume"] = "Qs_shards_a_region_moves_its_shards_and_restores_full_copies",
        ["region shard cancel"] = "Qs_shards_a_region_moves_its_shards_and_restores_full_copies",
        ["region shard off"] = "Qs_shards_a_region_moves_its_shards_and_restores_full_copies",
        ["region shard status"] = "Qs_shards_a_region_moves_its_shards_and_restores_full_copies",
        ["hub correct-time"] = "A_time_that_jumped_ahead_is_corrected_and_stays_so_under_the_next_leader",
        ["hub dismiss-restore"] = "A_copy_is_harmless_and_a_mistaken_restore_stops_only_writes_until_it_is_dismissed",
        ["hub list"] = "Keyspaces_members_and_lag_are_listed_for_people_and_scripts",
        ["hub add"] = "Members_are_removed_added_again_and_replaced_and_the_leader_hands_over_under_load",
        ["hub remove"] = "Members_are_removed_added_again_and_replaced_and_the_leader_hands_over_under_load",
        ["hub transfer"] = "Members_are_removed_added_again_and_replaced_and_the_leader_hands_over_under_load",
        ["hub repair"] = "A_hub_member_without_its_disk_is_refused_and_brought_back_by_repair_under_load",
    };

    /// <summary>Every other command of a document, and the test that runs it, or why none does.</summary>
    private static readonly Dictionary<string, string> Others = new()
    {
        ["./test.sh"] = "Runs the tests, this one among them.",
        ["dotnet run --project src/Silo"] = "The_tour_works_ctrl_c_ends_with_zero_and_the_data_is_there_again",
        ["dotnet publish src/Silo -c Release -p:PublishReadyToRun=true -o /opt/quicksilver"] = "Compiles for a minute. Published_node_serves_with_one_native_library has the same node without that.",
        ["install -D -m 640 -g quicksilver infra/systemd/node.env /etc/quicksilver/hub-0.env"] = "Changes the machine, as root.",
        ["install -m 644 infra/systemd/quicksilver@.service /etc/systemd/system/"] = "Changes the machine, as root.",
        ["dotnet pack Quicksilver.Orleans.sln -c Release -o packages"] = "Packages_have_documentation_symbols_and_true_metadata",
        ["dotnet pack src/Cli -c Release -o packages"] = "Tool_installs_from_its_package_and_works",
        ["dotnet run --project samples/PublicSuffix -- import"] = "The_tour_works_ctrl_c_ends_with_zero_and_the_data_is_there_again",
        ["dotnet run --project samples/PublicSuffix -- lookup www.example.co.uk --gateway 127.0.0.1:30001"] = "The_tour_works_ctrl_c_ends_with_zero_and_the_data_is_there_again",
        ["dotnet run --project samples/OrleansSilo"] = "Grains_of_the_sample_read_and_follow_keys",
        ["dotnet run --project samples/OrleansSilo -- --urls http://127.0.0.1:5010 --Quicksilver:Gateways:0=10.1.0.2:8080 "
            + "--Quicksilver:Credentials=$PWD/shelves.key"] = "TourTests",
        ["dotnet run --project samples/Shop -- --urls http://127.0.0.1:5000 "
            + "--ConnectionStrings:quicksilver=\"Endpoint=https://10.1.0.2:8080;Credentials=$PWD/shop.key\""] = "TourTests",
        ["dotnet run --project samples/Shop --no-build -- --urls http://127.0.0.1:5001 "
            + "--ConnectionStrings:quicksilver=\"Endpoint=https://10.2.0.1:8080;Credentials=$PWD/shop.key\""] = "TourTests",
        ["dotnet run --project samples/Shop"] = "The_shop_follows_its_settings_its_flag_and_its_route",
        ["dotnet run --project samples/Shop --no-build -- --urls http://127.0.0.1:5001 "
            + "--ConnectionStrings:quicksilver=http://127.0.0.1:8082"] =
            "A_bad_price_stops_at_the_canary_and_its_correction_reaches_both_regions",
        ["infra/image/build.sh registry.example.com/quicksilver:0.5.0"] = "Needs buildah, and takes a minute.",
        ["kubectl apply -k infra/kubernetes/namespace"] =
            "Nodes_have_known_settings_and_certificates_for_all_pods_and_their_names",
        ["kubectl apply -f infra/kubernetes/namespace/namespace.yaml -f infra/kubernetes/namespace/network.yaml"] =
            "Installation_from_released_manifests_is_upgraded_restored_and_moved_to_the_chart_with_its_data",
        ["infra/kubernetes/restore/restore.sh production/restore"] =
            "Installation_from_released_manifests_is_upgraded_restored_and_moved_to_the_chart_with_its_data",
        ["helm install quicksilver infra/chart -n quicksilver -f values.yaml --wait"] =
            "Installation_from_released_manifests_is_upgraded_restored_and_moved_to_the_chart_with_its_data",
        ["kubectl apply -f infra/kubernetes/azure/node/storage.yaml"] =
            "Values_for_Azure_have_the_names_and_addresses_of_the_deployment",
        ["helm upgrade --install quicksilver infra/chart -n quicksilver --create-namespace "
            + "-f $values/common.yaml -f $values/spread/all.yaml -f $values/spread/$CLUSTER.yaml -f own.yaml"] =
            "Values_for_Azure_spread_the_hub_behind_internal_load_balancers",
        ["infra/kubernetes/hub/rollout.sh"] = "Script_waits_for_a_member_that_is_down_and_then_replaces_one_at_a_time",
        ["ADMINISTRATORS=GROUP az deployment sub create --name quicksilver --location francecentral "
            + "--parameters infra/azure/spread.bicepparam --query properties.outputs"] =
            "New_deployment_on_Azure_depends_on_no_single_region",
        ["az deployment sub create --name quicksilver --location westeurope --template-file infra/azure/main.bicep "
            + "--parameters administrators=GROUP spread=true"] = "Spreading_a_released_deployment_changes_only_the_tier_of_its_registry",
        ["helm install NAME infra/chart --set image.repository=R --set image.tag=T"] = "A_release_is_scaled_and_upgraded_and_its_hub_grows_and_shrinks",
        ["helm install store infra/chart --set image.repository=registry.example.com/quicksilver --set image.tag=0.5.0 --wait"] =
            "A_release_is_scaled_and_upgraded_and_its_hub_grows_and_shrinks",
        ["helm upgrade store infra/chart --reset-then-reuse-values --set image.tag=TAG --wait --timeout 30m"] =
            "A_release_is_scaled_and_upgraded_and_its_hub_grows_and_shrinks",
        ["helm upgrade store infra/chart --reuse-values --wait --timeout 30m "
            + "--set hub.enabled=true,hub.name=hub-us,restore.name=takeover --set \"regions.us.upstreams={$old,$new}\""] =
            "The_runbook_keeps_every_replicated_write_and_fences_the_old_hub",
        ["helm upgrade store infra/chart --reuse-values --wait --timeout 30m "
            + "--set hub.enabled=false,tls.authoritySecret=store-authority --set \"regions.eu.upstreams={$new}\""] =
            "The_runbook_keeps_every_replicated_write_and_fences_the_old_hub",
        ["helm upgrade store infra/chart --reuse-values --wait --timeout 30m "
            + "--set restore.name= --set \"regions.us.upstreams={$new}\""] =
            "The_runbook_keeps_every_replicated_write_and_fences_the_old_hub",
        ["helm upgrade store infra/chart --reuse-values --set restore.name=first,restore.at=,restore.url="] =
            "A_restore_harms_nothing_unless_the_backup_is_good_and_the_data_outlives_the_release",
        ["infra/local/cluster.sh up"] = "The_documented_commands_start_a_cluster_restart_a_node_and_stop_it",
        ["infra/local/cluster.sh restart hub-1"] = "The_documented_commands_start_a_cluster_restart_a_node_and_stop_it",
        ["infra/local/cluster.sh up --sharded eu"] = "Sharded_option_starts_a_region_of_three_owners_and_an_edge",
        ["infra/local/cluster.sh down"] = "The_documented_commands_start_a_cluster_restart_a_node_and_stop_it",
        ["QS_SCALE_REPORT=artifacts/scale.md dotnet run -c Release --project tests/Simulation -- -explicit only -method '*.Ten_thousand_nodes_are_told'"] = "Ten_thousand_nodes_are_told",
        ["tests/Upgrade.Tests/Released/add.sh COMMIT"] = "Adds files to this repository, when a build is released.",
        ["dotnet pack Quicksilver.Orleans.sln -c Release -o artifacts/packages"] = "Packages_have_documentation_symbols_and_true_metadata",
        ["infra/image/build.sh localhost/quicksilver:dev"] = "Needs buildah, and takes a minute.",
        ["docker compose -f infra/compose/compose.yaml up -d"] = "Needs a container engine, and fixed ports.",
        ["docker compose -f infra/compose/compose.yaml logs dashboard"] = "Needs a container engine, and fixed ports.",
        ["infra/release/build.sh --trial --platforms linux-x64"] = "Archives_work_without_an_installed_runtime",
        ["infra/release/check.sh v0.5.0"] = "Release_is_accepted_only_with_the_newest_runtime_and_on_the_commit_of_its_tag",
        ["dotnet pack src/Cli -c Release -o packages -p:Precompile=true -p:ToolPlatforms=linux-x64"] =
            "Precompiled_tools_install_and_work_and_so_does_their_fallback",
        ["QS_WRITE_GOLDEN=1 dotnet run --project tests/Architecture.Tests"] = "The_contract_is_the_one_in_the_manifest",
        ["git diff src/Contracts/contract-manifest.txt"] = "Shows a person what the command before it has written.",
        ["bench/local.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/peers.sh"] = "Measures for minutes, beside an etcd that tests do without.",
        ["bench/peers.sh --propagation"] = "Measures for minutes, beside an etcd that tests do without.",
        ["bench/peers.sh --reads"] = "Measures for minutes, beside an etcd that tests do without.",
        ["bench/peers.sh --api"] = "Measures for minutes, beside an etcd that tests do without.",
        ["protoc -I src/Api/Protos --python_out=. --grpc_python_out=. --plugin=protoc-gen-grpc_python=$(which grpc_python_plugin) quicksilver/v1/quicksilver.proto"] = "A_client_in_another_language_is_generated_and_works_as_the_manual_shows",
        ["bench/compare.sh CHECKOUT"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/start.sh CHECKOUT"] = "Compiles for minutes, and nothing else may run while it measures.",
        ["bench/failover.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/hosts.sh"] = "Measures for minutes, as root.",
        ["bench/wan.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/wan.sh --loss 1"] = "Measures for minutes, as root.",
        ["bench/inprocess.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/large.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/settings.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/plan.sh"] = "Measures for a minute, and nothing else may run meanwhile.",
        ["bench/sizes.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/watches.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/tokens.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/rollouts.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/readers.sh CHECKOUT"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/scale.sh far --earlier CHECKOUT --etcd --kills"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/scale.sh size --keys 100000000"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/scale.sh regions --count 330"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/shards.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["bench/copies.sh"] = "Measures for minutes, and nothing else may run meanwhile.",
        ["dotnet run -c Release --project bench/Load -- --help"] = "Lists for a person what can be measured.",
    };

    private readonly RootCommand _qs = QsCommand.Build(Stream.Null, TextWriter.Null);

    private static IEnumerable<(string Place, string Command)> Commands() =>
        from document in Document.All
        from block in document.Blocks()
        where block.Language == "sh"
        from command in block.Commands()
        select (block.Place, command);

    /// <summary>What follows the name of the program if it is <c>qs</c>, else null.</summary>
    private static string? ArgumentsOfQs(string command)
    {
        var line = command.StartsWith("QUICKSILVER_GATEWAY=", StringComparison.Ordinal) ? command[(command.IndexOf(' ', StringComparison.Ordinal) + 1)..] : command;
        return new[] { "qs ", DotnetQs }.Where(name => line.StartsWith(name, StringComparison.Ordinal)).Select(name => line[name.Length..]).FirstOrDefault();
    }

    [Fact]
    public void Every_block_says_what_it_is()
    {
        var known = new HashSet<string> { "csharp", "sh", "text", "json", "xml", "yaml", "ini", "sql", "promql", "dockerfile", "python", "nginx", "mermaid" };

        // For OpenFeature's providers, which are not dependencies: unlike csharp, a cs block is not part of a test.
        known.UnionWith(["go", "java", "js", "cs"]);
        var unknown = Document.All.SelectMany(document => document.Blocks()).Where(block => !known.Contains(block.Language))
            .Select(block => $"{block.Place} says '{block.Language}'; it must say one of {string.Join(", ", known)}").ToList();
        Assert.True(unknown.Count == 0, string.Join('\n', unknown));
    }

    [Fact]
    public void Every_command_of_qs_is_understood_and_run_by_a_test()
    {
        var seen = 0;
        foreach (var (place, command) in Commands())
        {
            if (ArgumentsOfQs(command) is not { } arguments)
            {
                continue;
            }

            foreach (var line in Variants(arguments))
            {
                seen++;
                string[] args = [.. DocumentBlock.Words(line).Select(word => SampleOf(word, place))];
                var result = QsCommand.Parse(_qs, args);
                Assert.True(result.Errors.Count == 0, $"{place}: qs {string.Join(' ', args)}: {string.Join("; ", result.Errors.Select(error => error.Message))}");
                AssertIsRun(place, NameOf(result.CommandResult.Command));
            }
        }

        Assert.True(seen > 10, $"{seen} commands of qs in all documents");
    }

    [Fact]
    public void What_documents_say_of_qs_between_backticks_is_there()
    {
        foreach (var document in Document.All)
        {
            foreach (var (number, text) in document.Quoted().Where(quoted => quoted.Text.StartsWith("qs ", StringComparison.Ordinal)))
            {
                foreach (var line in Variants(text[3..]))
                {
                    var words = DocumentBlock.Words(line);
                    var command = words.Aggregate((Command)_qs, (found, word) => found.Subcommands.FirstOrDefault(next => next.Name == word) ?? found);
                    var unknown = words.Where(word => word.StartsWith("--", StringComparison.Ordinal) && !command.Options.Concat(_qs.Options).Any(option => option.Name == word)).ToList();
                    Assert.True(command is not RootCommand && unknown.Count == 0, $"{document.Path}:{number}: `{text}` is no command, or has no {string.Join(", no ", unknown)}");
                }
            }
        }
    }

    [Fact]
    public void Every_command_of_qs_that_there_is_has_a_test_and_no_other()
    {
        var all = Runnable(_qs).Select(NameOf).ToList();
        Assert.Equal(RunBy.Keys.Order(), all.Order());
        Assert.All(all, name => AssertIsRun("the tree of qs", name));
    }

    [Fact]
    public void Every_other_command_of_this_repository_is_run_by_a_test_or_has_a_reason_why_not()
    {
        var others = Commands().Where(command => ArgumentsOfQs(command.Command) is null && DocumentBlock.Words(command.Command).Any(IsOurs)).ToList();
        Assert.NotEmpty(others);
        var problems = new List<string>();
        foreach (var (place, command) in others)
        {
            if (!Others.TryGetValue(command, out var how))
            {
                problems.Add($"{place}: add '{command}' to {nameof(Others)} in this file, with the test that runs it or the reason why none does");
            }
            else if (TestNames.IsName(how) && !TestNames.Exists(how))
            {
                problems.Add($"{place}: '{command}' is said to be run by {how}, which is not a test");
            }

            problems.AddRange(DocumentBlock.Words(command).Where(word => IsPath(word) && !Path.Exists(Repository.PathOf(word))).Select(path => $"{place}: '{command}' names {path}, which does not exist"));
        }

        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    private static void AssertIsRun(string place, string name) => Assert.True(
        RunBy.TryGetValue(name, out var test) && TestNames.Exists(test), $"{place}: no test is named here that runs qs {name}");

    /// <summary>A word that begins with a folder of the root and goes on below it, other than what a build makes.</summary>
    private static bool IsPath(string word) =>
        word.Split('/') is [{ Length: > 0 } first, _, ..] && first != "artifacts" && (first == "." || Directory.Exists(Repository.PathOf(first))) && !word.Contains('=', StringComparison.Ordinal);

    private static bool IsOurs(string word) => IsPath(word) || (!word.Contains('/', StringComparison.Ordinal) && File.Exists(Repository.PathOf(word)));

    private static string SampleOf(string word, string place)
    {
        if (word.StartsWith('-') || !word.Any(char.IsAsciiLetterUpper) || word.Any(char.IsAsciiLetterLower))
        {
            return word;
        }

        return Samples.TryGetValue(word, out var sample) ? sample : throw new InvalidOperationException($"{place}: there is no sample for {word}: enter one here.");
    }

    /// <summary>A line without, and with, what stands between brackets.</summary>
    private static string[] Variants(string line)
    {
        var open = line.IndexOf('[', StringComparison.Ordinal);
        var close = line.IndexOf(']', StringComparison.Ordinal);
        return open < 0 || close < open ? [line] : [line[..open] + line[(close + 1)..], line[..open] + line[(open + 1)..close] + line[(close + 1)..]];
    }

    private static IEnumerable<Command> Runnable(Command command) =>
        [.. command.Action is null ? [] : new[] { command }, .. command.Subcommands.SelectMany(Runnable)];

    /// <summary>As <c>hub list</c>.</summary>
    private static string NameOf(Command command)
    {
        var names = new List<string>();
        for (var next = command; next is not (null or RootCommand); next = next.Parents.OfType<Command>().FirstOrDefault())
        {
            names.Insert(0, next.Name);
        }

        return string.Join(' ', names);
    }
}
