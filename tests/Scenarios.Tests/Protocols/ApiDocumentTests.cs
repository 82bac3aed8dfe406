using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.OpenApi;
using Microsoft.OpenApi.Reader;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>
/// Goal: the manual and the descriptions of the API are right. Method: a shell runs the commands of the manual, a client in another language is generated
/// from the description, and another program reads the OpenAPI document.
/// </summary>
public sealed partial class ApiDocumentTests
{
    private const string Done = "--done--";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    private static IReadOnlyList<DocumentBlock> Blocks => Document.Read("docs/api.md").Blocks();

    [Fact]
    public async Task The_commands_of_the_manual_do_what_it_shows()
    {
        Needs.Program("curl", "curl");
        await using var cluster = await LiveCluster.StartAsync(Stop);
        await using var shell = ChildProcess.StartFile("/bin/bash", []);
        var blocks = Blocks;
        for (var i = 0; i < blocks.Count; i++)
        {
            if (blocks[i].Language != "sh" || blocks[i].Heading == "gRPC")
            {
                continue;
            }

            var output = new StringBuilder();
            foreach (var command in Statements(blocks[i].Lines))
            {
                // People are slower than replication.
                await cluster.LevelAsync("eu", Stop);
                output.Append((await RunAsync(shell, Replace(command, cluster))).Trim('\n')).Append('\n');
            }

            if (i + 1 < blocks.Count && blocks[i + 1].Language == "text")
            {
                Assert.Equal(Normal(string.Join('\n', blocks[i + 1].Lines)), Normal(output.ToString().Trim('\n')));
            }
            else
            {
                Assert.True(!output.ToString().Contains("\"title\"", StringComparison.Ordinal), $"{blocks[i].Place}: {output}");
            }
        }
    }

    private static async Task<string> RunAsync(ChildProcess shell, string command)
    {
        var before = shell.Output.Length;
        await shell.Input.WriteLineAsync($"{command}\necho; echo {Done}");
        await shell.Input.FlushAsync(Stop);
        await Eventually.TrueAsync(() => shell.Output[before..].Contains(Done, StringComparison.Ordinal), $"the end of {command}", Stop);
        return shell.Output[before..].Replace(Done, "", StringComparison.Ordinal);
    }

    /// <summary>A watch would never end.</summary>
    private static string Replace(string command, LiveCluster cluster) => command
        .Replace("127.0.0.1:8080", $"127.0.0.1:{cluster.HttpPort("hub")}", StringComparison.Ordinal)
        .Replace("127.0.0.1:8081", $"127.0.0.1:{cluster.HttpPort("eu")}", StringComparison.Ordinal)
        .Replace("curl -N ", "curl -N --max-time 1 ", StringComparison.Ordinal)
        .Replace("curl ", "curl -sS ", StringComparison.Ordinal);

    /// <summary>Lines, and what quotes hold together.</summary>
    private static IEnumerable<string> Statements(IEnumerable<string> lines)
    {
        var statement = "";
        foreach (var line in lines)
        {
            statement += line;
            if (statement.Count(letter => letter == '\'') % 2 == 0)
            {
                yield return statement;
                statement = "";
            }
            else
            {
                statement += '\n';
            }
        }
    }

    /// <summary>Without what is different each time.</summary>
    private static string Normal(string output) => Changing().Replace(output, "...");

    [GeneratedRegex("""[0-9a-f]{48}|(?<="cursor":")[^"]+|(?<="(expires|committed)At":")[^"]+""")]
    private static partial Regex Changing();

    [Fact]
    public async Task A_client_in_another_language_is_generated_and_works_as_the_manual_shows()
    {
        Needs.Program("protoc", "protobuf-compiler");
        Needs.Program("grpc_python_plugin", "protobuf-compiler-grpc");
        await using (var probe = ChildProcess.StartFile("/usr/bin/python3", ["-c", "import grpc, google.protobuf"]))
        {
            Assert.SkipUnless(await probe.WaitAsync(Stop) == 0, $"This needs {Needs.Package("python3-grpcio")}.");
        }

        await using var cluster = await LiveCluster.StartAsync(Stop);
        using var directory = new TempDirectory();
        var generate = Blocks.Single(block => block.Heading == "gRPC" && block.Language == "sh").Lines.Single()
            .Replace("src/Api/Protos", $"'{Repository.PathOf("src", "Api", "Protos")}'", StringComparison.Ordinal);
        await using (var generating = ChildProcess.StartFile("/bin/bash", ["-c", $"cd '{directory.Path}' && {generate}"]))
        {
            Assert.True(await generating.WaitAsync(Stop) == 0, generating.Errors);
        }

        var program = string.Join('\n', Blocks.Single(block => block.Language == "python").Lines).Replace("127.0.0.1:8081", $"127.0.0.1:{cluster.HttpPort("eu")}", StringComparison.Ordinal);
        await File.WriteAllTextAsync(directory.Sub("program.py"), program, Stop);
        await using var running = ChildProcess.StartFile("/usr/bin/python3", [directory.Sub("program.py")]);
        Assert.True(await running.WaitAsync(Stop) == 0, running.Errors);
        Assert.Equal("b'on'", running.Output.Trim());
    }

    [Fact]
    public async Task The_OpenAPI_document_is_valid_and_names_every_operation_that_gRPC_has()
    {
        await using var text = File.OpenRead(Repository.PathOf("src", "Api", "openapi.yaml"));
        var settings = new OpenApiReaderSettings();
        settings.AddYamlReader();
        var (document, diagnostic) = await OpenApiDocument.LoadAsync(text, "yaml", settings, Stop);
        Assert.Empty(diagnostic!.Errors.Select(error => error.ToString()));
        Assert.Empty(diagnostic.Warnings.Select(warning => warning.ToString()));
        var operations = document!.Paths.SelectMany(path => path.Value.Operations!.Values).Select(operation => operation.OperationId!).Order();
        var calls = Quicksilver.Api.V1.Quicksilver.Descriptor.Methods.Select(method => char.ToLowerInvariant(method.Name[0]) + method.Name[1..]);

        // A watch is a parameter of a scan, a history one of a get, and an audit one of the list: the address is that of what is asked for. Get and put stream by
        // themselves, for which gRPC has read and write. Its get takes many keys. Only HTTP takes reports and signs certificates.
        Assert.Equal(calls.Where(call => call is not ("watch" or "history" or "audit" or "read" or "write"))
            .Concat(["getMany", "login", "report", "signCertificates"]).Order(), operations);
    }
}
