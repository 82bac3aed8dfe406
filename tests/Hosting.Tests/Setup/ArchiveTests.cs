using System.Formats.Tar;
using System.IO.Compression;
using Quicksilver.Archive;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>
/// Goal: an archive replaces the installed programs as a whole, and deletes nothing else. Method: archives of a few text files are
/// packed, unpacked and installed below a temporary root.
/// </summary>
[Trait(Tier.Name, Tier.Quick)]
public sealed class ArchiveTests : IDisposable
{
    private static readonly string[] s_programs = ["Quicksilver.Orleans.Silo", "cli/qs", "dotnet/createdump", "quicksilver"];

    private readonly TempDirectory _root = new();
    private readonly StringWriter _output = new();

    private ProgramFolder Folder => new(_root.Path, _output);

    [Fact]
    public void Modes_and_owners_do_not_come_from_the_build_machine()
    {
        using var tar = new TarReader(new GZipStream(File.OpenRead(Pack("1")), CompressionMode.Decompress));
        var found = new List<string>();
        while (tar.GetNextEntry() is { } entry)
        {
            Assert.Equal((0, 0), (entry.Uid, entry.Gid));
            found.Add($"{Convert.ToString((int)entry.Mode, 8)} {entry.Name}");
        }

        string[] others = ["755 a/", "755 a/cli/", "755 a/dotnet/", "755 a/qs", "644 a/archive.sha256", "644 a/dotnet/1.dll"];
        Assert.Equal(s_programs.Select(program => $"755 a/{program}").Concat(others).Order(), found.Order());
    }

    [Fact]
    public void An_upgrade_and_going_back_leave_no_file_of_the_other_version()
    {
        foreach (var version in new[] { "1", "2", "1" })
        {
            var archive = Unpack(version);
            Assert.False(archive.IsInstalledIn(Folder.Location));
            Install(archive);
            Assert.True(archive.IsInstalledIn(Folder.Location));
            Assert.Equal([$"{version}.dll", "createdump"], Names("opt/quicksilver/dotnet"));
            Assert.Equal(["quicksilver"], Names("opt"));
            Assert.All(["usr/bin/qs", "usr/bin/quicksilver", "usr/local/bin/qs", "usr/local/bin/quicksilver"], link =>
                Assert.Equal((version, true), (Read(link), PublicFiles.IsProgram(_root.Sub(link)))));
        }

        Assert.DoesNotContain("link", _output.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("another program", _output.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("notes.txt")]
    [InlineData(".hidden/data")]
    [InlineData("dotnet/1.dll")]
    public void A_file_that_an_operator_has_added_or_changed_survives_later_upgrades(string file)
    {
        Install(Unpack("1"));
        foreach (var version in new[] { "2", "3" })
        {
            Write($"opt/quicksilver/{file}", $"before {version}");
            Install(Unpack(version));
        }

        Assert.Equal(("before 2", "before 3"), (Read($"opt/quicksilver.old-1/{file}"), Read($"opt/quicksilver.old-2/{file}")));
    }

    [Fact]
    public void A_corrupted_archive_changes_nothing_and_the_next_attempt_succeeds()
    {
        var (first, second) = (Unpack("1"), _root.Sub("a/quicksilver"));
        Install(first);
        var archive = Unpack("2");
        File.WriteAllText(second, "");
        Assert.Contains(second, Assert.Throws<SetupException>(() => Install(archive)).Message, StringComparison.Ordinal);
        Assert.True(first.IsInstalledIn(Folder.Location));
        Install(Unpack("2"));
        Assert.Equal("2", Read("usr/bin/qs"));
    }

    [Fact]
    public void An_installation_that_ended_between_its_two_moves_can_be_repeated()
    {
        Install(Unpack("1"));
        Folder.Stage(Unpack("2"));
        Directory.Move(Folder.Location, _root.Sub("opt/.quicksilver-install/old"));
        Install(Unpack("2"));
        Assert.Equal("2", Read("usr/bin/qs"));
        Assert.Equal(["quicksilver"], Names("opt"));
    }

    [Fact]
    public void A_linked_folder_and_another_program_named_qs_are_kept()
    {
        var archive = Unpack("1");
        Write("usr/bin/qs", "other");
        Write("opt/mine/file", "mine");
        Directory.CreateSymbolicLink(Folder.Location, "mine/");
        Assert.EndsWith("/opt/mine", RunningPrograms.WithoutLinks(Folder.Location), StringComparison.Ordinal);
        Install(archive);
        Assert.Equal(("other", "mine", "1"), (Read("usr/bin/qs"), Read("opt/mine/file"), Read("usr/local/bin/qs")));
        Assert.Contains("usr/bin/qs is another program", _output.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("install", ExitCode.Configuration)]
    [InlineData("install archive.tar.gz", ExitCode.Configuration)]
    [InlineData("install --help", ExitCode.Ok)]
    public async Task Install_outside_of_an_archive_shows_the_right_command(string command, int code)
    {
        Assert.Equal(code, await QuicksilverProcess.RunAsync(command.Split(' '), _output, _output));
        Assert.Contains("sudo FOLDER/quicksilver install", _output.ToString(), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _output.Dispose();
        _root.Dispose();
    }

    private void Install(ArchiveFolder archive)
    {
        Folder.Stage(archive);
        Folder.Replace();
        Folder.CleanUp();
        Folder.Link();
    }

    private string Pack(string version)
    {
        Array.ForEach([.. s_programs, $"dotnet/{version}.dll"], file => Write($"build-{version}/{file}", version));
        ArchiveWriter.Write(_root.Sub($"build-{version}"), "a", _root.Sub("a.tar.gz"));
        return _root.Sub("a.tar.gz");
    }

    /// <summary>Always into one folder, as with two builds of one version.</summary>
    private ArchiveFolder Unpack(string version)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "This needs symbolic links.");
        using var content = new GZipStream(File.OpenRead(Pack(version)), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(content, _root.Path, overwriteFiles: true);
        return ArchiveFolder.Find(_root.Sub("a"))!;
    }

    private string[] Names(string folder) =>
        [.. new DirectoryInfo(_root.Sub(folder)).GetFileSystemInfos().Select(entry => entry.Name).Order(StringComparer.Ordinal)];

    private string Read(string file) => File.ReadAllText(_root.Sub(file));

    private void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_root.Sub(file))!);
        File.WriteAllText(_root.Sub(file), text);
    }
}
