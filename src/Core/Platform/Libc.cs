using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Text;

namespace Quicksilver.Core;

/// <summary>The calls into the C library of Linux and macOS. Windows has none: a caller checks the system first.</summary>
[SuppressMessage("Interoperability", "SYSLIB1054", Justification = "Generated calls need unsafe code, which this package does not allow.")]
internal static class Libc
{
    public const int Interrupted = 4;
    public const int InputOutputError = 5;
    public const int NoSpace = 28;
    public const int BrokenPipe = 32;

    public static int WouldBlock => OperatingSystem.IsLinux() ? 11 : 35;

    public static int NoQuota => OperatingSystem.IsLinux() ? 122 : 69;

    public static byte[] PathOf(string path) => Encoding.UTF8.GetBytes(path + '\0');

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    public static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    public static extern int FSync(int descriptor);

    [DllImport("libc", EntryPoint = "link")]
    public static extern int Link(byte[] existing, byte[] name);

    [DllImport("libc", EntryPoint = "fchown")]
    public static extern int ChangeOwner(int descriptor, uint user, uint group);

    [DllImport("libc", EntryPoint = "close")]
    public static extern int Close(int descriptor);

    [DllImport("libc", EntryPoint = "write", SetLastError = true)]
    public static extern nint Write(int descriptor, in byte first, nuint count);

    [DllImport("libc", EntryPoint = "poll", SetLastError = true)]
    public static extern int Poll(ref Polled polled, nuint count, int milliseconds);

    [DllImport("libc", EntryPoint = "setenv")]
    public static extern int SetVariable(byte[] name, byte[] value, int overwrite);

    [DllImport("libc", EntryPoint = "tcgetpgrp")]
    public static extern int ForegroundGroup(int descriptor);

    /// <summary>Linux only.</summary>
    [DllImport("libc", EntryPoint = "statx")]
    public static extern int Status(int directory, byte[] path, int flags, uint mask, [Out] byte[] status);

    /// <summary>macOS only.</summary>
    [DllImport("libc", EntryPoint = "fstat")]
    public static extern int StatusOfDescriptor(int descriptor, [Out] byte[] status);

    /// <summary>glibc only.</summary>
    [DllImport("libc", EntryPoint = "mallopt")]
    public static extern int SetMallocOption(int option, int value);

    /// <summary>glibc only.</summary>
    [DllImport("libc", EntryPoint = "malloc_trim")]
    public static extern int TrimMalloc(nuint keptBytes);

    [StructLayout(LayoutKind.Sequential)]
    public struct Polled
    {
        public int Descriptor;
        public short Events;
        public short Found;
    }
}
