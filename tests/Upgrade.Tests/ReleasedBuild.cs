using System.Formats.Tar;
using System.IO.Compression;
using System.Reflection;
using System.Runtime.Versioning;
using System.Text.Json.Nodes;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

[assembly: SupportedOSPlatform("linux")]

namespace Quicksilver.Upgrade.Tests;

/// <summary>
/// A build that was released, with its data unpacked for a test (see Released/README.md). The programs of the last one are built from its
/// commit, and run with the very packages that their <c>.deps.json</c> lists.
/// </summary>
public sealed class ReleasedBuild : IDisposable
{
    private static readonly string s_folder = Releases.Folder;

    private readonly TempDirectory _directory = new();

    /// <summary>The whole release: its data, its node, its <c>qs</c> and its libraries.</summary>
    /// <param name="name"><see cref="Releases.Last"/>. For an older release there is only <see cref="DataOf"/>.</param>
    public ReleasedBuild(string name)
        : this(name, name == Releases.Last ? Releases.Build() : throw new ArgumentException($"{name} is not the last release.", nameof(name))) =>
        LinkNativeLibraries();

    /// <param name="assemblies">The directory of the assemblies that the test needs; null if it needs none.</param>
    private ReleasedBuild(string name, string? assemblies)
    {
        Name = name;
        Directory.CreateDirectory(Sub("build"));
        if (assemblies is not null)
        {
            FileTree.Copy(assemblies, Sub("build"));
        }

        Unpack(name, "data", Sub("data"));
        foreach (var program in Directory.GetFiles(Sub("build"), "*.runtimeconfig.json").Select(file => Path.GetFileName(file).Replace(".runtimeconfig.json", "", StringComparison.Ordinal)))
        {
            WriteStarter(program);
        }

        Verified = ReadVerified("verified.json");
        VerifiedAlone = HasShards(name) ? ReadVerified("verified-hub.json") : Verified;
    }

    /// <summary>The last build whose nodes form Orleans clusters, and whose hub members end to catch up.</summary>
    public const string Version01 = "02-56bad22";

    /// <summary>All there are, the oldest first.</summary>
    public static IReadOnlyList<string> Names => Releases.Names;

    /// <summary>For a test that runs no program of the release. Nothing has to be compiled.</summary>
    public static ReleasedBuild DataOf(string name) => new(name, assemblies: null);

    public string Name { get; }

    /// <summary>What its <c>qs verify</c> said of its data.</summary>
    public VerifiedState Verified { get; }

    /// <summary>As <see cref="Verified"/>, of the hub without its regions. Beside a sharded region the hash is of stubs.</summary>
    public VerifiedState VerifiedAlone { get; }

    /// <summary>What its <c>qs export</c> wrote, a file for each keyspace.</summary>
    public IReadOnlyList<string> Exports => Directory.GetFiles(Sub("data", "exports"));

    /// <summary>
    /// Whether a build has certificates, rights, guards, large values, history reads and backups: all have but the first.
    /// </summary>
    public static bool HasFeatures(string name) => name != "01-d7b6c5d";

    /// <summary>Whether its data also has a sharded region, replaced values, and the static secret <c>checkout.secret</c>.</summary>
    public static bool HasShards(string name) => string.CompareOrdinal(name, Version01) > 0;

    /// <summary>Whether it has a second hub, with an issuer, a running rollout and a held one, and <c>staged-backup</c> of that.</summary>
    public static bool HasRollouts(string name) => string.CompareOrdinal(name, "04") > 0;

    /// <summary>Whether it has <c>quicksilver init</c> and <c>quicksilver join</c>.</summary>
    public static bool HasMachineSetup(string name) => string.CompareOrdinal(name, "07") > 0;

    /// <summary>
    /// A file that belongs to its data if it <see cref="HasFeatures"/>: <c>checkout.key</c>, <c>large.bin</c> or <c>backup</c>.
    /// </summary>
    public string Feature(string file) => Sub("data", "features", file);

    public string PathOf(string file) => Sub("build", file);

    /// <summary>Lays out its node as <c>dotnet publish</c> does, with its packages. The launcher is that of this build.</summary>
    public void PublishNode(string to)
    {
        const string Node = "Quicksilver.Orleans.Silo";
        FileTree.Copy(Releases.Build(), to);
        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Name;
        File.Copy(Repository.PathOf("artifacts", "bin", "Quicksilver.Silo", configuration, Node), Path.Combine(to, Node));
        var silo = JsonNode.Parse(File.ReadAllText(PathOf($"{Node}.deps.json")))!;
        foreach (var (library, content) in silo["targets"]!.AsObject().First().Value!.AsObject())
        {
            var package = (string?)silo["libraries"]![library]!["path"];
            string[] kinds = package is null ? [] : ["runtime", "runtimeTargets"];
            foreach (var (file, asset) in kinds.SelectMany(kind => content![kind]?.AsObject() ?? []))
            {
                var target = Path.Combine(to, asset!["rid"] is null ? Path.GetFileName(file) : file);
                Directory.CreateDirectory(Path.GetDirectoryName(target)!);
                File.Copy(Path.Combine(PackageRoot, package!, file), target);
            }
        }
    }

    /// <summary>One of its programs, <c>qs</c>, <c>application</c> or <c>reader</c>, as a process.</summary>
    public ChildProcess Start(string program, params IEnumerable<string> args) => ChildProcess.Start("", Sub("build", program), args);

    /// <summary>What makes a node of a local cluster one of this build: takes the place of the executable that comes next, and has its arguments.</summary>
    public IEnumerable<string> InPlaceOfNode => ["sh", "-c", "shift; exec \"$0\" \"$@\"", Sub("build", "Quicksilver.Orleans.Silo")];

    /// <summary>Copies the data of its development cluster.</summary>
    public void CopyData(string to) => CopyNodes(Sub("data"), to);

    /// <summary>As <see cref="CopyData"/>, for the second hub of a build that <see cref="HasRollouts"/>.</summary>
    public void CopyStagedData(string to) => CopyNodes(Feature("staged"), to);

    private static void CopyNodes(string from, string to)
    {
        foreach (var node in Directory.GetDirectories(from).Where(node => Path.GetFileName(node) is not ("exports" or "features")))
        {
            FileTree.Copy(node, Path.Combine(to, Path.GetFileName(node)));
        }

        ChangeRaftPort(Path.Combine(to, "hub-0"));
    }

    /// <summary>
    /// A hub of one has its Raft address in its data directory, and that wins over its settings. It gets a free port, because another run
    /// on this machine may have the recorded one.
    /// </summary>
    public static void ChangeRaftPort(string data)
    {
        var path = Path.Combine(data, "raft", "members");
        var lines = File.ReadAllLines(path);
        Assert.Equal(lines[^1], HashOf(lines[..^1]));
        lines[^2] = $"hub-0=127.0.0.1:{Ports.Free()}";
        File.WriteAllText(path, string.Join('\n', [.. lines[..^1], HashOf(lines[..^1])]) + "\n");
    }

    private VerifiedState ReadVerified(string file)
    {
        var verified = JsonNode.Parse(File.ReadAllText(Path.Combine(s_folder, Name, file)))!;
        return new(new((long)verified["revision"]!), (string)verified["chain"]!, (string)verified["state"]!, (long)verified["rows"]!);
    }

    private static string HashOf(string[] lines) => $"hash {ChainHash.DigestOf(System.Text.Encoding.ASCII.GetBytes(string.Join('\n', lines) + "\n"))}";

    private string Sub(params string[] parts) => _directory.Sub(Path.Combine(parts));

    /// <summary>Extracts one of the recordings of a release.</summary>
    public static void Unpack(string name, string archive, string to)
    {
        using var file = File.OpenRead(Path.Combine(s_folder, name, $"{archive}.tar.gz"));
        using var content = new GZipStream(file, CompressionMode.Decompress);
        Directory.CreateDirectory(to);
        TarFile.ExtractToDirectory(content, to, overwriteFiles: false);
    }

    public static string PackageRoot { get; } =
        typeof(ReleasedBuild).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().First(metadata => metadata.Key == "NuGetPackageRoot").Value!;

    private void WriteStarter(string program)
    {
        File.WriteAllText(Sub("build", program), $"#!/bin/sh\nexec dotnet exec --additionalprobingpath '{PackageRoot}' '{Sub("build", program)}.dll' \"$@\"\n");
        File.SetUnixFileMode(Sub("build", program), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    /// <summary>The database's library is looked for beside the program only, and not where its package is.</summary>
    private void LinkNativeLibraries()
    {
        var silo = JsonNode.Parse(File.ReadAllText(Sub("build", "Quicksilver.Orleans.Silo.deps.json")))!;
        foreach (var (library, content) in silo["targets"]!.AsObject().First().Value!.AsObject())
        {
            foreach (var (file, _) in content!["runtimeTargets"]?.AsObject().Where(file => file.Value!["assetType"]!.GetValue<string>() == "native") ?? [])
            {
                Directory.CreateDirectory(Path.GetDirectoryName(Sub("build", file))!);
                File.CreateSymbolicLink(Sub("build", file), Path.Combine(PackageRoot, silo["libraries"]![library]!["path"]!.GetValue<string>(), file));
            }
        }
    }

    public void Dispose() => _directory.Dispose();
}

/// <summary>What <c>qs verify</c> says of a node.</summary>
public sealed record VerifiedState(Revision Revision, string Chain, string State, long Rows);
