# A complete ELF shared object of one page, assembled as data. Its symbols and their version are those of vdso(7).

.pushsection .rodata.firedrill_vdso, "a"
.balign 16
.globl {image}
{image}:
.Lvdso:

# Elf64_Ehdr
    .byte 0x7f, 0x45, 0x4c, 0x46, 2, 1, 1, 0                # 64 bits, little-endian
    .quad 0
    .short 3, 62                                            # ET_DYN, EM_X86_64
    .long 1
    .quad 0, .Lvdso_segments - .Lvdso, 0                    # no entry point and no sections
    .long 0
    .short 64, 56, 2, 64, 0, 0

# Elf64_Phdr
.Lvdso_segments:
    .long 1, 5                                              # PT_LOAD, readable and executable
    .quad 0, 0, 0, {page}, {page}, {page}
    .long 2, 4                                              # PT_DYNAMIC, readable
    .quad .Lvdso_dynamic - .Lvdso, .Lvdso_dynamic - .Lvdso, .Lvdso_dynamic - .Lvdso
    .quad .Lvdso_symbols - .Lvdso_dynamic, .Lvdso_symbols - .Lvdso_dynamic, 8

.Lvdso_dynamic:
    .quad 4, .Lvdso_hash - .Lvdso                           # DT_HASH
    .quad 5, .Lvdso_strings - .Lvdso                        # DT_STRTAB
    .quad 6, .Lvdso_symbols - .Lvdso                        # DT_SYMTAB
    .quad 10, .Lvdso_strings_end - .Lvdso_strings           # DT_STRSZ
    .quad 11, 24                                            # DT_SYMENT
    .quad 14, .Lvdso_soname - .Lvdso_strings                # DT_SONAME
    .quad 0x6ffffff0, .Lvdso_symbol_versions - .Lvdso       # DT_VERSYM
    .quad 0x6ffffffc, .Lvdso_versions - .Lvdso              # DT_VERDEF
    .quad 0x6ffffffd, 2                                     # DT_VERDEFNUM
    .quad 0, 0

# Elf64_Sym
.Lvdso_symbols:
    .zero 24
.irp function, clock_gettime, gettimeofday, time, clock_getres, getcpu
    .long .Lvdso_name_\function - .Lvdso_strings
    .byte 0x12, 0                                           # STB_GLOBAL, STT_FUNC
    .short 1                                                # any section, as long as it is defined
    .quad .Lvdso_\function - .Lvdso, 0
.endr

# One bucket, whose chain has all symbols.
.Lvdso_hash:
    .long 1, 6
    .long 1
    .long 0, 2, 3, 4, 5, 0

# Elf64_Verdef with the ELF hash of the name, and Elf64_Verdaux: for the file itself, and for its symbols.
.Lvdso_versions:
    .short 1, 1, 1, 1
    .long 0x0deebfa1, 20, 28
    .long .Lvdso_soname - .Lvdso_strings, 0
    .short 1, 0, 2, 1
    .long 0x03ae75f6, 20, 0
    .long .Lvdso_version - .Lvdso_strings, 0

.Lvdso_symbol_versions:
    .short 0, 2, 2, 2, 2, 2

.Lvdso_strings:
    .byte 0
.Lvdso_soname:
    .asciz "linux-vdso.so.1"
.Lvdso_version:
    .asciz "LINUX_2.6"
.irp function, clock_gettime, gettimeofday, time, clock_getres, getcpu
.Lvdso_name_\function:
    .asciz "__vdso_\function"
.endr
.Lvdso_strings_end:

# Reads the clock at offset RCX of the table into R8 (seconds) and RDX (nanoseconds), or makes the system call in EAX.
.macro vdso_read_clock
    mov r8, qword ptr gs:[rcx + {clocks}]
    test r8, r8
    js .Lvdso_enter_kernel

    mov rdx, qword ptr gs:[{lead}]
    add rdx, {reading}
    cmp rdx, qword ptr gs:[{lead_limit}]
    ja .Lvdso_enter_kernel
    mov qword ptr gs:[{lead}], rdx

    add rdx, qword ptr gs:[rcx + {clocks} + 8]
    cmp rdx, 1000000000
    jb 2f
    sub rdx, 1000000000
    inc r8
2:
.endm

.balign 16
.Lvdso_clock_gettime:
    mov eax, {clock_gettime}
    cmp edi, 7
    ja .Lvdso_enter_kernel
    mov ecx, edi
    shl ecx, 4
    vdso_read_clock
    mov [rsi], r8
    mov [rsi + 8], rdx
    xor eax, eax
    ret

.Lvdso_gettimeofday:
    mov eax, {gettimeofday}
    test rdi, rdi
    jz .Lvdso_enter_kernel
    test rsi, rsi
    jnz .Lvdso_enter_kernel
    xor ecx, ecx
    vdso_read_clock
    mov [rdi], r8
    mov eax, edx
    xor edx, edx
    mov ecx, 1000
    div ecx
    mov [rdi + 8], rax
    xor eax, eax
    ret

.Lvdso_time:
    mov eax, {time}
    xor ecx, ecx
    vdso_read_clock
    mov rax, r8
    test rdi, rdi
    jz .Lvdso_return
    mov [rdi], r8
    ret

.Lvdso_clock_getres:
    mov eax, {clock_getres}
    jmp .Lvdso_enter_kernel

.Lvdso_getcpu:
    mov eax, {getcpu}

# As a patched call site does. None of these calls can block, so none is restarted.
.Lvdso_enter_kernel:
    lea rcx, [rip + .Lvdso_return]
    jmp qword ptr gs:[{leave}]
.Lvdso_return:
    ret

.purgem vdso_read_clock
.org .Lvdso + {page}
.popsection
