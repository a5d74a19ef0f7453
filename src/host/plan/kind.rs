//! Everything that a plan can contain. Pure.

/// What a step is, whatever its subject.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum StepKind {
    /// Something that jeton does, and that needs consent.
    Change(ChangeKind),
    /// Something that the administrator has to do, or may want to do.
    Task(TaskKind),
    /// Something that jeton has chosen or done, and that the administrator should know.
    Note(NoteKind),
}

impl From<ChangeKind> for StepKind {
    fn from(kind: ChangeKind) -> Self {
        Self::Change(kind)
    }
}

impl From<TaskKind> for StepKind {
    fn from(kind: TaskKind) -> Self {
        Self::Task(kind)
    }
}

impl From<NoteKind> for StepKind {
    fn from(kind: NoteKind) -> Self {
        Self::Note(kind)
    }
}

/// What a change is about, in the order of a plan. The short plan has one item for each topic.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum StepTopic {
    /// jeton's own settings and keys.
    Keys,
    /// The files from which jeton makes profiles.
    Template,
    /// What the service can read.
    Secrets,
    /// What the service must not read.
    Denials,
    /// The service, and its HTTPS certificate.
    Links,
    /// The ports that jeton opens.
    Firewall,
    /// How the VPN server tells devices apart.
    Devices,
    /// An edit of a file of the VPN server. Each edit is an item of its own.
    Server,
    /// The files to which jeton writes revocations.
    Revocations,
    /// Anything else. These changes keep their order, and each is an item of its own.
    Other,
}

/// Defines the kinds of changes, and the topic of each.
macro_rules! change_kinds {
    ($($topic:ident: $($kind:ident),+;)+) => {
        #[derive(Clone, Copy, Debug, Eq, PartialEq)]
        pub(crate) enum ChangeKind {
            $($($kind,)+)+
        }

        impl ChangeKind {
            pub(crate) const fn topic(self) -> StepTopic {
                match self {
                    $($(Self::$kind)|+ => StepTopic::$topic,)+
                }
            }
        }
    };
}

change_kinds! {
    Keys: CreateNode, ChooseCertificates, CreateCa, AddMintingKey, ChangeSetting;
    Template: WriteTemplate, CopyTlsKey, CopyExports, MoveExport, RevokeEarlierLinks;
    Secrets: ShareSecrets, GrantAccess;
    Denials: RestrictAccess;
    Links: ServeLinks, MoveListener, OrderCertificate, StopAcme, ReplaceCertificate,
        DisableSocketUnit, StartServices, RestartServices;
    Firewall: OpenPort;
    Devices: NameDevices, BypassPivpnRevoke;
    Server: AddLines, RemoveLines, RepairPaths, MoveLocalAddress, MoveNatAddress, MovePool,
        OpenCrlDirectories, MakeCrlReadable, ShareKeyCheck, UpdateCaDirectory, RaiseTaskLimit,
        AddAppArmorRules, StartServer, CreateServerFiles;
    Revocations: RevokeInPki, StopRevokingInPki, RetireCa, WriteRevocations;
    Other: RestartServers,
        // Joining a cluster.
        Join, StoreSettings, StoreSecrets, StoreSharedSecret, KeepSettings, KeepFormerLedger,
        CreateLedger, CreateAdminKey, ServeClusterLinks, ShareCertificate, AddServers,
        AllowRevokingInPki, RestartForServers, FinishJoin, StartNode, TestDownload, ApplyBlocks,
        // Following the other nodes.
        TrustKey, DistrustKey, TakeSetting, TakeFile, TakeCertificate, StopSigning, ReloadNode,
        RestartNode,
        // `setup --undo`.
        SaveCaCertificates, RemoveBlock, RestoreKeyCheck, ClosePort, StopServices, RemoveAccess,
        // `restore`.
        DisableServer, RestoreFiles, RemoveFiles, KeepLaterRevocations, KeepNewerPki,
        KeepLocalAddress, ChangeSubnet, KeepReplacedFiles, RestoreLedger, FinishRestore, RunSetup;
}

/// When a task is due.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Due {
    /// Before the plan is carried out, so the task stands directly above the question.
    Before,
    /// The run is not finished without it.
    Now,
    /// It is optional, or can wait.
    Later,
    /// It can wait, and makes sense only after all other tasks.
    Last,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum TaskKind {
    // The network.
    OpenFirewall,
    ForwardPorts,
    MoveForwarding,
    ConfigureProxy,
    GiveUpProxy,
    CheckPublicUrl,
    ChangeAddress,
    CheckVpnHost,
    CheckNatRules,
    PointHostHere,
    ConfirmFormerServer,
    MoveAddressHere,
    CorrectOldAddress,

    // Files and processes.
    AcceptOffer,
    EditLocalLine,
    EditTemplate,
    RestartServer,
    ConnectOnce,
    StartService,
    EnableTimers,
    RestartService,
    CloseFirewall,
    DisableServer,

    // Users.
    RenewDevices,
    FixSkippedExports,
    UpdateProvider,
    RepeatLaterChanges,
    InviteAgain,
    UseOnlyJeton,
    CreateProfileKey,

    // A cluster.
    SetUpOtherNodes,
    RejoinOtherNodes,
    CopyProfiles,
    CopySharedSecret,
    RevokeByHand,
    ChooseVoters,
    ConfirmKey,
    SpreadKey,
    RetireKey,
    ConfirmSettings,
    MakeEqual,
    ResolveDifferencesFirst,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum NoteKind {
    // What the search for the VPN server has found.
    ServerLeftOut,
    ServerNotCompared,
    UnknownOption,
    PublishedPort,
    UserPrefix,
    PkiInUse,
    PkiCertificates,
    VerifyingScript,
    NoRevokingInPki,
    UnassignedCertificates,
    DevicesAtOnce,
    Passwords,

    // The profiles.
    TemplateSource,
    InheritedOptions,
    DroppedOption,
    ConnectionBlocks,
    PortNotInTemplate,
    OtherAddressInProfiles,
    ProfileAddresses,
    OptionsWithoutEffect,
    ExportsIgnored,
    ExportsUnchanged,
    ExportsRepeated,
    ExportNames,
    ExportAdvice,
    ExportsUntested,

    // The links.
    PublicUrl,
    BehindProxy,
    HostNotPublic,
    OldLinks,

    // What a run has done.
    NodeFollows,
    TestDownload,
    Restored,
    RestoredAddresses,
    FormerLedger,
    RepeatedChanges,
    NodeStays,
    Leftovers,
}
