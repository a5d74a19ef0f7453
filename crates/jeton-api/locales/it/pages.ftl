### Italian: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $day } { $month } { $year }, { $time } { $zone }
month =
    { $number ->
        [1] gennaio
        [2] febbraio
        [3] marzo
        [4] aprile
        [5] maggio
        [6] giugno
        [7] luglio
        [8] agosto
        [9] settembre
        [10] ottobre
        [11] novembre
       *[12] dicembre
    }
in-span = tra { $span }
span-ago = { $span } fa
under-a-minute = meno di un minuto
two-units = { $large } e { $small }
days =
    { $count ->
        [one] { $count } giorno
       *[other] { $count } giorni
    }
hours =
    { $count ->
        [one] { $count } ora
       *[other] { $count } ore
    }
minutes =
    { $count ->
        [one] { $count } minuto
       *[other] { $count } minuti
    }
seconds =
    { $count ->
        [one] { $count } secondo
       *[other] { $count } secondi
    }

## On all pages.

contact = Domande? Contatto: { $contact }
dont-share = Chiunque abbia questo link può usarlo. Non lo condivida.
nothing-used = Non è stato consumato alcun utilizzo.

## The page of a link.

share-title = Profilo VPN di { $user }
share-lead = OpenVPN usa questo file per collegarla alla sua rete.
in-app = <b>Apra prima questa pagina nel suo browser</b>, come Chrome o Safari: cerchi «Apri nel browser» nel menu. Questa app potrebbe non salvare il file, e il link sarebbe esaurito.
sign-in = Accesso
kind-user-locked = Profilo legato all’utente
kind-autologin = Profilo con accesso automatico
kind-server-locked = Profilo legato al server
asks-password = Con la sua password
asks-nothing = Senza password
asks-passphrase = Con la passphrase della sua chiave
asks-name = Nome e password
about-password = Vale solo per questo utente e chiede la password alla connessione.
about-nothing = Vale solo per questo utente e si connette senza password, quindi lo tenga per sé.
about-passphrase = Vale solo per questo utente e chiede la passphrase della sua chiave alla connessione.
about-name = Vale per tutti gli utenti di questo server e chiede nome utente e password alla connessione.
uses-left = Utilizzi rimasti
uses-unit =
    { $count ->
        [one] importazione o download
       *[other] importazioni o download
    }
unlimited = Illimitati
until-it-expires = fino alla scadenza
expires = Il link scade
profile-valid-until = Una volta importato, il profilo è valido fino al giorno { $date }.
works-from = Funziona da
this-network-only = solo da questa rete
needs = Richiede
others-reject = gli altri rifiutano il file
or = o
on-windows = su Windows
except-on-windows = tranne che su Windows
share-install = Installi { $app }, se non lo ha ancora.
share-add = Aggiunga il suo profilo:
share-connect = Attivi la VPN nell’app.
import = Importa in OpenVPN Connect
download = Scarica il file
spends-last = Importare o scaricare esaurisce il link. Visualizzare questa pagina no.
spends-one = Ogni importazione o download consuma un utilizzo. Visualizzare questa pagina no.
spends-nothing = Visualizzare questa pagina non consuma nulla.
rejected-option = Le app VPN attuali rifiutano questo profilo perché contiene un’opzione che non supportano. Avvisi l’amministratore prima di scaricarlo.
needs-tap = Questa VPN usa TAP, che telefoni, tablet e OpenVPN Connect non supportano. Apra questo link su un computer con OpenVPN 2.
no-network-manager = Su Linux le impostazioni di rete (NetworkManager) non possono importare questo file. Usi { $command }
from-url = La sua app VPN chiede un URL?
from-url-how = Incolli questo indirizzo in «Importa da URL». Non lo invii a nessuno: aprirlo consuma un utilizzo.
from-url-name = OpenVPN GUI chiede anche un nome utente: digiti un nome qualsiasi.
scan-title = Per il suo telefono
scan-code = Codice QR che importa questo profilo in OpenVPN Connect
scan-how = Inquadri questo codice con la fotocamera di un dispositivo su cui è installato OpenVPN Connect.
page-in-client = Questo link è una pagina web, non il profilo. Lo apra in un browser: la pagina contiene il file e l’indirizzo per importare da URL.

## The page after the button.

download-title = Il suo profilo VPN
download-heading = Download del profilo in corso
download-lead = È un file il cui nome termina con { $ending }. Poi:
android-install = Installi <a>OpenVPN Connect</a> da Google Play.
android-open = Apra il file dai download. Se non succede nulla, apra OpenVPN Connect e scelga <b>Upload File</b>.
chromebook-open = Apra l’app, scelga <b>Upload File</b> e selezioni il file nei download.
phone-add = Tocchi <b>Add</b>, poi l’interruttore accanto al profilo.
ios-install = Installi <a>OpenVPN Connect</a> dall’App Store.
ios-open = Apra il file in <b>File</b>, tocchi il pulsante di condivisione e scelga <b>OpenVPN</b>.
windows-install = Installi <a>OpenVPN Connect</a> o il client OpenVPN.
windows-open = Faccia doppio clic sul file per importarlo. Con il client OpenVPN, faccia clic destro sulla sua icona accanto all’orologio e scelga <b>Importa</b>.
desktop-connect = Scelga <b>Connetti</b> (Connect).
macos-install = Installi <a>OpenVPN Connect</a> o { $app }.
macos-open = Faccia doppio clic sul file per importarlo. Su un iPad lo apra in <b>File</b>, tocchi il pulsante di condivisione e scelga <b>OpenVPN</b>.
linux-settings = Apra le impostazioni di rete e aggiunga una VPN <b>da file</b>.
linux-command = Se il file viene rifiutato, o senza desktop: { $command }
other-install = Installi <a>OpenVPN Connect</a> sul dispositivo da collegare.
other-open = Apra il file con questa app.
download-again = Se il download non è partito o si è interrotto, <a>lo scarichi di nuovo</a>.
download-begun = Ha avviato questo download poco fa. Se il file non è arrivato, lo scarichi di nuovo.
free-repeat = Se ripete questo download, riceve lo stesso profilo e non consuma un altro utilizzo. Questa possibilità termina { $relative }.
download-once-more = Scarica di nuovo il file
download-for-another = Scarica per un altro dispositivo
has-private-key = Il file contiene la sua chiave privata. Non lo condivida.

## The page where a link is pasted.

paste-title = Importi il suo profilo VPN
paste-heading = Incolli il link che ha ricevuto
paste-lead = Il suo profilo VPN arriva tramite un link inviato dall’amministratore.
paste-wrong = Questo non è un link di quel tipo. Lo copi per intero e riprovi.
paste-label = Link
paste-continue = Continua

## The pages of refusals: a title, and its text.

try-again = Riprova
valid-on = Inizio della validità: { $date }, { $relative }.
expired-on = Scadenza: { $date }, { $relative }.
not-found = Link non trovato
not-found-text = Una parte del link potrebbe essere andata persa nella copia. Lo riapra dal messaggio ricevuto o ne chieda uno nuovo all’amministratore.
open-itself = Apra direttamente il link
open-itself-text = Un altro sito ha avviato questa richiesta, che è stata quindi rifiutata. Se desidera il profilo, apra il link dal messaggio ricevuto.
whole-file = Scarichi il file intero
whole-file-text = Il profilo non viene fornito a pezzi. Elimini il file incompleto e lo scarichi di nuovo.
too-many = Troppe richieste
too-many-text =
    { $count ->
        [one] Dalla sua rete sono arrivate troppe richieste. Attenda { $count } secondo e riprovi.
       *[other] Dalla sua rete sono arrivate troppe richieste. Attenda { $count } secondi e riprovi.
    }
bad-proxy = Server non configurato correttamente
bad-proxy-text = Un proxy non ha trasmesso il suo indirizzo, oppure questo server scambia il suo dispositivo per un proxy. Avvisi l’amministratore.
unreadable-address-text = Il proxy ha trasmesso il suo indirizzo in un formato che questo server non può leggere. Avvisi l’amministratore.
taken-for-proxy-text = Questo server scambia il suo indirizzo per quello di uno dei propri proxy. Avvisi l’amministratore.
bad-request = Richiesta rifiutata
bad-request-text = Questo server non può rispondere a una richiesta simile. Apra il link dal messaggio ricevuto.
incomplete = Richiesta incompleta
incomplete-text = La connessione era troppo lenta o si è interrotta.
no-page = Pagina non trovata
no-page-text = Questa pagina non esiste. Apra il link dal messaggio ricevuto.
not-yet = Questo link non è ancora valido
not-yet-text = Lo riapra in quel momento.
expired = Questo link è scaduto
ask-for-new = Ne chieda uno nuovo all’amministratore.
later = Riprovi più tardi
later-text = L’orologio di questo server potrebbe essere sbagliato, quindi non può stabilire se il link è valido ora. Se il problema persiste, avvisi l’amministratore.
network = Non valido dalla sua rete
network-text = Questo link funziona solo da certe reti, come quella dell’ufficio. Lo apra da lì o chieda all’amministratore.
revoked = Questo link è stato revocato
invalid = Questo link non è più valido
before-ledger-text = È stato emesso prima che questo server iniziasse a contare gli utilizzi. Ne chieda uno nuovo all’amministratore.
not-permitted = Non consentito
not-permitted-text = Questo link è per un profilo senza password (accesso automatico), che questo utente non può avere. Chieda all’amministratore.
no-profile = Profilo non disponibile
no-profile-text = Il link è valido, ma il suo profilo al momento non è disponibile. Chieda all’amministratore.
profile-revoked = Il profilo di questo link è stato revocato
used-up = Questo link è esaurito
used-up-text = Il profilo è stato scaricato tutte le volte che il link consente. Chieda un nuovo link all’amministratore. Se non lo ha scaricato lei, glielo segnali.
expired-used-text = Il profilo è stato scaricato prima della scadenza del link. Se non lo ha scaricato lei, lo segnali all’amministratore.
revoked-used-text = Il profilo è stato scaricato prima della revoca del link. Se non lo ha scaricato lei, lo segnali all’amministratore.
file-still-works = Se ha già scaricato il file, questo funziona ancora. Il link non le serve più.
file-import = Se ha già scaricato il file, ecco come importarlo.
not-repeatable = Questo download non può essere ripetuto
not-repeatable-text = Il link può essere usato di nuovo. Continui per scaricare un’altra volta il profilo.
repeat-ended = La possibilità di ripetere il download è terminata.
repeat-revoked = Il dispositivo di questo download è stato revocato.
shortly = Riprovi tra poco
shortly-text = Al momento il server non può fornire profili.
unfinished-text = Il server non ha finito in tempo.

## The sheet.

sheet-title = VPN di { $user }
sheet-install = Installi <b>OpenVPN Connect</b> sul suo dispositivo.
sheet-scan = Inquadri il codice con la fotocamera del dispositivo.
sheet-step-password = Si connetta con la sua password.
sheet-step-none = Si connetta. Non serve la password, quindi protegga il dispositivo.
sheet-step-connect = Si connetta.
sheet-step-name = Si connetta con nome utente e password.
valid-for = Valido per
uses =
    { $count ->
        [one] un’importazione o un download
       *[other] { $count } importazioni o download
    }
any-uses = un numero illimitato di importazioni
sheet-code = Codice QR che importa il profilo di { $user }
sheet-type = Niente fotocamera? In ultima istanza, digiti questo nel browser del dispositivo:
sheet-batch = lotto { $batch }
