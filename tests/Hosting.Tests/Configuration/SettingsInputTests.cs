using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;
using Quicksilver.Dashboard;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: settings, their files and the standard variables mean what their writer meant, or the node refuses them. Method: examples, without a node.</summary>
public sealed class SettingsInputTests : IDisposable
{
    private const string Hub = """
        {
          "Quicksilver": {
            "Role": "hub", // A comment.
            "NodeId": "hub-0",
            "DataDirectory": "/data/Müller",
            "Hub": { "Members": [ "hub-0=127.0.0.1:32000" ] },
          }
        }

        """;

    private readonly TempDirectory _directory = new();

    private string FilePath => _directory.Sub("hub.json");

    public void Dispose() => _directory.Dispose();

    private static IConfiguration Of(params string[] settings) => new ConfigurationBuilder().AddCommandLine(settings).Build();

    private static ProcessSettings Read(params string[] settings) => SettingsReader.Read(
        Of([.. new[] { "Role=hub", "NodeId=hub-0", "DataDirectory=/data", "Hub:Members=hub-0=127.0.0.1:32000" }.Concat(settings).Select(setting => $"Quicksilver:{setting}")]), null);

    private static string RefusalOf(string setting) => Assert.Throws<ConfigurationException>(() => Read(setting)).Message;

    [Theory]
    [InlineData("30", "For 30 days, write 30d.")]
    [InlineData("00:30", "For 30 minutes, write 30m.")]
    [InlineData("48:00:00", "For 48 days, write 48d.")]
    public void Every_time_refuses_a_form_without_a_unit(string text, string advice)
    {
        var times = SettingsReader.Keys.Where(key => Record.Exception(() => Read($"{key}=never")) is ConfigurationException e && e.Message.Contains("use a time", StringComparison.Ordinal)).ToList();
        Assert.Equal(7, times.Count);
        foreach (var key in times)
        {
            Assert.EndsWith(advice, RefusalOf($"{key}={text}"), StringComparison.Ordinal);
            Assert.Equal($"{Read($"{key}=00:30:00").Nodes[0]}", $"{Read($"{key}=30m").Nodes[0]}");
        }
    }

    [Theory]
    [InlineData("Address=127.0.0.010", "127.0.0.8")]
    [InlineData("DataDirectory=C:\temp", "control character")]
    [InlineData("DataDirectory=M\uFFFDller", "UTF-8")]
    public void Other_values_that_would_be_misread_are_refused(string setting, string advice) =>
        Assert.Contains(advice, RefusalOf(setting), StringComparison.Ordinal);

    [Fact]
    public void A_list_may_have_line_ends_between_its_items() => Assert.Single(Read("Hub:Members=hub-0=127.0.0.1:32000,\n").Nodes[0].HubMembers);

    [Fact]
    public void Files_of_settings_and_users_are_read_however_they_were_saved()
    {
        Assert.All(SavedText.WriteEach(FilePath, Hub), _ => Assert.Equal("/data/Müller", SettingsReader.Read(SettingsFile.Read(FilePath).Values, null).Nodes[0].DataDirectory));
        Assert.All(SavedText.WriteEach(FilePath, $"ada {DashboardUser.NewKey()}\n# Gone.\nbob\t{DashboardUser.NewKey()}\n"), _ =>
            Assert.Equal(["ada", "bob"], DashboardUser.ReadFile(FilePath).Select(user => user.Name)));

        File.WriteAllText(FilePath, "\nada short");
        Assert.StartsWith($"Line 2 of '{FilePath}' has a key of 5", Assert.Throws<FormatException>(() => DashboardUser.ReadFile(FilePath)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"hub-0\",", "\"hub-0\"", "in line 5: a comma")]
    [InlineData("\"hub-0\",", "node,", "in line 4: a text needs double quotes")]
    [InlineData("/data/", @"C:\data\", "in line 5: a backslash")]
    [InlineData("NodeId", "role", "set in line 3 and again in line 4")]
    [InlineData("NodeId", "Node", "See line 4 of")]
    [InlineData(":32000", "", "See line 6 of")]
    [InlineData("Quicksilver", "Quicksliver", "has no section")]
    public async Task A_mistake_in_the_file_is_reported_with_its_line(string right, string wrong, string expected)
    {
        await File.WriteAllTextAsync(FilePath, Hub.Replace(right, wrong, StringComparison.Ordinal));
        await using var errors = new StringWriter();
        Assert.Equal(ExitCode.Configuration, await QuicksilverProcess.RunAsync(["--config", FilePath], TextWriter.Null, errors));
        Assert.Contains(expected, errors.ToString(), StringComparison.Ordinal);
        Assert.Contains(FilePath, errors.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("Müller", errors.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Other=Trace", "Quicksilver.Hosting", LogLevel.Information)]
    [InlineData("Default=Debug", "Quicksilver.Hosting", LogLevel.Debug)]
    [InlineData("Default=Error", "Quicksilver.Hosting", LogLevel.Error)]
    [InlineData("Default=Debug", "Microsoft.AspNetCore.Server.Kestrel", LogLevel.Warning)]
    [InlineData("Default=Debug", "Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None)]
    [InlineData("Microsoft=Debug", "Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.Debug)]
    [InlineData("quicksilver=debug", "Quicksilver.Grains.NodeService", LogLevel.Debug)]
    [InlineData("Quicksilver=Debug", "Orleans.Runtime", LogLevel.Error)]
    [InlineData("Orleans.Runtime=Warning", "Orleans.Runtime.Silo", LogLevel.Warning)]
    public void Log_levels_replace_the_defaults_of_the_categories_that_they_cover(string level, string category, LogLevel least)
    {
        using var loggers = LoggerFactory.Create(logging => LogSettings.Configure(logging, Of($"Logging:LogLevel:{level}"), CancellationToken.None));
        Assert.Equal(least, Enum.GetValues<LogLevel>().FirstOrDefault(loggers.CreateLogger(category).IsEnabled, LogLevel.None));
    }

    [Fact]
    public void The_format_of_the_console_can_be_changed_and_stays_on_standard_error()
    {
        using var services = new ServiceCollection().AddLogging(logging => LogSettings.Configure(logging, Of("Logging:Console:FormatterName=json"), CancellationToken.None)).BuildServiceProvider();
        var console = services.GetRequiredService<IOptions<ConsoleLoggerOptions>>().Value;
        Assert.Equal(("json", LogLevel.Trace), (console.FormatterName, console.LogToStandardErrorThreshold));
    }

    [Theory]
    [InlineData("Logging:LogLevel:Default=Info", "use Trace, Debug")]
    [InlineData("Logging:Console:LogLevel:Orleans=Warn", "use Trace, Debug")]
    [InlineData("Logging:LogLevel=Debug", "LogLevel:Default")]
    [InlineData("Logging:Console:FormatterName=yaml", "use simple")]
    [InlineData("Logging:Console:FormatterOptions:SingleLine=yes", "SingleLine")]
    public void An_invalid_log_setting_is_named(string setting, string fix) =>
        Assert.Contains(fix, Assert.Throws<ConfigurationException>(() => LogSettings.Check(Of(setting))).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("", false, null)]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1", true, null)]
    [InlineData("OTEL_EXPORTER_OTLP_LOGS_ENDPOINT=http://127.0.0.1:1", true, null)]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://127.0.0.1:1", false, null)]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1 OTEL_LOGS_EXPORTER=none", false, null)]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1 OTEL_SDK_DISABLED=true", false, null)]
    [InlineData("OTEL_LOGS_EXPORTER=otlp OTEL_EXPORTER_OTLP_PROTOCOL=http/json", true, "OTEL_EXPORTER_OTLP_PROTOCOL")]
    [InlineData("OTEL_EXPORTER_OTLP_LOGS_ENDPOINT=localhost:4317", false, "OTEL_EXPORTER_OTLP_LOGS_ENDPOINT")]
    public void The_variables_decide_for_each_signal_whether_it_is_exported(string variables, bool isOn, string? ignored)
    {
        var environment = Of(variables.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        var logs = new OtlpSignal("LOGS", name => environment[name]);
        Assert.Equal((isOn, ignored), (logs.IsOn, logs.Ignored.SingleOrDefault().Variable));
    }
}
