using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;

// Loads each state of a recording, and prints those that differ from what the recording release has loaded.
// With a client, the silo must also store each state under the names of types that the release has written.
using var recording = new StreamReader(new GZipStream(File.OpenRead(args[0]), CompressionMode.Decompress));
var loaded = 0;
while (recording.ReadLine()?.Split('\t') is [var name, var shape, var format, var stored, var expected])
{
    string found;
    try
    {
        var type = typeof(Quicksilver.Model.Key).Assembly.GetType(name, throwOnError: true)!;
        var (field, bytes) = (Storage.FieldOf(shape, Storage.Close(type)), Convert.FromBase64String(stored));
        found = Storage.Load(format, field, bytes);
        if (Storage.HasClient && NamesIn(Storage.Restore(format, field, bytes)) is var written && written != NamesIn(bytes))
        {
            found = $"it is stored with {written}, and not with {NamesIn(bytes)}";
        }
    }
    catch (Exception e)
    {
        found = e.GetBaseException().Message;
    }

    // ReplaceOptions has gained this property since version 0.7.
    if (found.Replace(""","DropColumns":[]""", "") == expected)
    {
        loaded++;
    }
    else
    {
        Console.WriteLine($"{name}, {shape}, {format}: {found}\n  expected: {expected}");
    }
}

Console.WriteLine($"{loaded} states loaded");

static string NamesIn(byte[] state) =>
    string.Join(' ', Regex.Matches(Encoding.Latin1.GetString(state), @"(Quicksilver|qs)\.[A-Za-z.+]+").Select(name => name.Value));
