namespace Quicksilver.Core;

/// <summary>The owner and the kind of a directory entry itself, and not of what it links to. Linux only.</summary>
/// <param name="Names">The number of its hard links.</param>
internal readonly record struct FileStatus(uint Names, uint User, uint Group, int Mode)
{
    /// <summary>With an empty path, a call acts on its descriptor.</summary>
    public const int EmptyPath = 0x1000;

    private const int TypeBits = 0xF000;

    public bool IsDirectory => (Mode & TypeBits) == 0x4000;

    public bool IsRegular => (Mode & TypeBits) == 0x8000;

    public bool IsLink => (Mode & TypeBits) == 0xA000;

    public bool IsWritableByGroup => (Mode & (int)UnixFileMode.GroupWrite) != 0;

    /// <summary>Null if there is no such entry.</summary>
    public static FileStatus? Of(string path) => Read(directory: -100, path);

    public static FileStatus? Of(int descriptor) => Read(descriptor, "");

    private static FileStatus? Read(int directory, string path)
    {
        const int DoNotFollow = 0x100, WantBasics = 0x1F;
        var status = new byte[256];
        try
        {
            return Libc.Status(directory, Libc.PathOf(path), DoNotFollow | EmptyPath, WantBasics, status) == 0
                ? new FileStatus(
                    BitConverter.ToUInt32(status, 16), BitConverter.ToUInt32(status, 20), BitConverter.ToUInt32(status, 24),
                    BitConverter.ToUInt16(status, 28))
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            // musl before 1.2.5 has no statx.
            return null;
        }
    }
}
