using System.Text.RegularExpressions;
using Quicksilver.Testing;

namespace Quicksilver.Architecture.Tests;

/// <summary>
/// Goal: code that was only run on Linux does not break Windows or macOS. Method: the sources may name what depends on the system in one folder only.
/// </summary>
public sealed class PlatformTests
{
    /// <summary>Core has what applications need too, and Model what only nodes and tools need.</summary>
    private static readonly string[] Platforms = [.. new[] { "Core", "Model" }.Select(project => Repository.PathOf("src", project, "Platform") + Path.DirectorySeparatorChar)];

    private static readonly Lazy<(string File, string Text)[]> Sources = new(
        () => [.. Directory.EnumerateFiles(Repository.PathOf("src"), "*.cs", SearchOption.AllDirectories).Select(file => (file, File.ReadAllText(file)))]);

    /// <summary>Each is a pattern, with a line that it must find.</summary>
    [Theory]
    [InlineData(@"\b(DllImport|LibraryImport|NativeLibrary|Libc|Kernel32)\b", "[LibraryImport(\"libc\")]")]
    [InlineData(@"\bOperatingSystem\.Is|\bIsOSPlatform\b|\bOSVersion\b", "if (OperatingSystem.IsLinux())")]
    [InlineData(@"Unix(File|Create)Mode", "File.GetUnixFileMode(key)")]
    [InlineData(@"""/(proc|sys|dev)/", "File.ReadAllText(\"/sys/fs/cgroup/memory.max\")")]
    [InlineData(@"\bPosixSignal\.(?!SIGINT|SIGTERM)", "PosixSignal.SIGCONT")]
    [InlineData(@"\bHResult\b|\bDriveInfo\b|RawSocketOption", "new DriveInfo(path)")]
    [InlineData(@"\bFile\.(Replace\(|Move\(.*true\))", "File.Move(partial, path, overwrite: true)")]
    [InlineData(@"\bnew CipherSuitesPolicy\b|\bTlsCipherSuite\b", "TlsCipherSuite.TLS_AES_128_GCM_SHA256")]
    [InlineData(@"\bConsole\.(OpenStandard|(In|Out)putEncoding)", "Console.OpenStandardOutput()")]
    public void Calls_that_depend_on_the_system_are_in_the_platform_folder(string pattern, string example)
    {
        Assert.Matches(pattern, example);
        var found = Find(new(pattern)).Where(line => !Platforms.Any(folder => line.File.StartsWith(folder, StringComparison.Ordinal))).Select(line => line.Text).ToList();
        Assert.True(found.Count == 0, $"Use a type of src/Core/Platform or src/Model/Platform, or add one:\n{string.Join('\n', found)}");
    }

    /// <summary>On Linux the binding's overloads for strings happen to pass UTF-8, so no test that runs there would notice one.</summary>
    [Fact]
    public void RocksDB_gets_paths_as_utf8()
    {
        var calls = Find(new(@"\.rocksdb_(open\w*|\w+_open|ingest_external_file\w*|checkpoint_create|(destroy|repair)_db|list_column_families|options_set_\w+_dir)\(")).ToList();
        Assert.NotEmpty(calls);
        Assert.All(calls, call => Assert.Contains(".Pointers", call.Text, StringComparison.Ordinal));
    }

    private static IEnumerable<(string File, string Text)> Find(Regex pattern) =>
        from source in Sources.Value
        where pattern.IsMatch(source.Text)
        from line in source.Text.Split('\n')
        where !line.TrimStart().StartsWith("//", StringComparison.Ordinal) && pattern.IsMatch(line)
        select (source.File, $"{Path.GetRelativePath(Repository.Root, source.File)}: {line.Trim()}");
}
