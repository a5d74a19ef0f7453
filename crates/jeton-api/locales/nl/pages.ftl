### Dutch: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $day } { $month } { $year }, { $time } { $zone }
month =
    { $number ->
        [1] januari
        [2] februari
        [3] maart
        [4] april
        [5] mei
        [6] juni
        [7] juli
        [8] augustus
        [9] september
        [10] oktober
        [11] november
       *[12] december
    }
in-span = over { $span }
span-ago = { $span } geleden
under-a-minute = minder dan een minuut
two-units = { $large } en { $small }
days =
    { $count ->
        [one] { $count } dag
       *[other] { $count } dagen
    }
hours = { $count } uur
minutes =
    { $count ->
        [one] { $count } minuut
       *[other] { $count } minuten
    }
seconds =
    { $count ->
        [one] { $count } seconde
       *[other] { $count } seconden
    }

## On all pages.

contact = Vragen? Contact: { $contact }
dont-share = Iedereen die deze link heeft, kan hem gebruiken. Deel hem niet.
nothing-used = Er is niets verbruikt.

## The page of a link.

share-title = VPN-profiel voor { $user }
share-lead = OpenVPN gebruikt dit bestand om u met uw netwerk te verbinden.
in-app = <b>Open deze pagina eerst in uw browser</b>, zoals Chrome of Safari: zoek ‘Openen in browser’ in het menu. Deze app slaat het bestand mogelijk niet op, en dan is de link verbruikt.
sign-in = Aanmelden
kind-user-locked = Gebruikersgebonden profiel
kind-autologin = Autologin-profiel
kind-server-locked = Servergebonden profiel
asks-password = Met uw wachtwoord
asks-nothing = Geen wachtwoord nodig
asks-passphrase = Met de wachtwoordzin van uw sleutel
asks-name = Naam en wachtwoord
about-password = Het is alleen voor deze gebruiker en vraagt bij het verbinden om het wachtwoord.
about-nothing = Het is alleen voor deze gebruiker en verbindt zonder wachtwoord, dus houd het voor uzelf.
about-passphrase = Het is alleen voor deze gebruiker en vraagt bij het verbinden om de wachtwoordzin van de sleutel.
about-name = Het werkt voor alle gebruikers van deze server en vraagt bij het verbinden om naam en wachtwoord.
uses-left = Resterend
uses-unit =
    { $count ->
        [one] import of download
       *[other] imports of downloads
    }
unlimited = Onbeperkt
until-it-expires = tot de link verloopt
expires = Link verloopt
profile-valid-until = Na het importeren is het profiel geldig tot { $date }.
works-from = Werkt vanaf
this-network-only = alleen dit netwerk
needs = Vereist
others-reject = andere weigeren het bestand
or = of
on-windows = op Windows
except-on-windows = behalve op Windows
share-install = Installeer { $app } als u de app nog niet hebt.
share-add = Voeg uw profiel toe:
share-connect = Zet de VPN aan in de app.
import = Importeren in OpenVPN Connect
download = Bestand downloaden
spends-last = Importeren of downloaden verbruikt de link. Deze pagina bekijken niet.
spends-one = Elke import of download telt als één gebruik. Deze pagina bekijken niet.
spends-nothing = Deze pagina bekijken verbruikt niets.
rejected-option = Huidige VPN-apps weigeren dit profiel, omdat het een optie bevat die ze niet ondersteunen. Waarschuw uw beheerder voordat u het downloadt.
needs-tap = Dit VPN gebruikt TAP. Telefoons, tablets en OpenVPN Connect ondersteunen dat niet. Open deze link op een computer met OpenVPN 2.
no-network-manager = Op Linux kunnen de netwerkinstellingen (NetworkManager) dit bestand niet importeren. Gebruik { $command }
from-url = Vraagt uw VPN-app om een URL?
from-url-how = Plak dit adres bij ‘Importeren van URL’. Stuur het naar niemand: openen telt als één gebruik.
from-url-name = OpenVPN GUI vraagt ook om een gebruikersnaam: typ een willekeurige naam.
scan-title = Voor uw telefoon
scan-code = QR-code die dit profiel in OpenVPN Connect importeert
scan-how = Scan deze code met de camera van een apparaat waarop OpenVPN Connect is geïnstalleerd.
page-in-client = Deze link is een webpagina, niet het profiel. Open hem in een browser: daar staan het bestand en het adres om van URL te importeren.

## The page after the button.

download-title = Uw VPN-profiel
download-heading = Uw profiel wordt gedownload
download-lead = Het is een bestand waarvan de naam eindigt op { $ending }. Daarna:
android-install = Installeer <a>OpenVPN Connect</a> uit Google Play.
android-open = Open het bestand vanuit uw downloads. Gebeurt er niets, open dan OpenVPN Connect en kies <b>Upload File</b>.
chromebook-open = Open de app, kies <b>Upload File</b> en selecteer het bestand in uw downloads.
phone-add = Tik op <b>Add</b> en dan op de schakelaar naast het profiel.
ios-install = Installeer <a>OpenVPN Connect</a> uit de App Store.
ios-open = Open het bestand in <b>Bestanden</b>, tik op de deelknop en kies <b>OpenVPN</b>.
windows-install = Installeer <a>OpenVPN Connect</a> of de OpenVPN-client.
windows-open = Dubbelklik op het bestand om het te importeren. Klik bij de OpenVPN-client met de rechtermuisknop op het pictogram naast de klok en kies <b>Importeren</b>.
desktop-connect = Kies <b>Verbinden</b> (Connect).
macos-install = Installeer <a>OpenVPN Connect</a> of { $app }.
macos-open = Dubbelklik op het bestand om het te importeren. Open het op een iPad in <b>Bestanden</b>, tik op de deelknop en kies <b>OpenVPN</b>.
linux-settings = Open de netwerkinstellingen en voeg een VPN <b>uit een bestand</b> toe.
linux-command = Als het bestand wordt geweigerd, of zonder desktop: { $command }
other-install = Installeer <a>OpenVPN Connect</a> op het apparaat dat verbinding moet maken.
other-open = Open het bestand daarmee.
download-again = Als de download niet is begonnen of is afgebroken, <a>download het dan opnieuw</a>.
download-begun = U bent deze download zojuist begonnen. Als het bestand niet is aangekomen, download het dan opnieuw.
free-repeat = Als u deze download herhaalt, krijgt u hetzelfde profiel en telt dat niet als extra gebruik. Deze mogelijkheid vervalt { $relative }.
download-once-more = Bestand opnieuw downloaden
download-for-another = Downloaden voor een ander apparaat
has-private-key = Het bestand bevat uw privésleutel. Deel het niet.

## The page where a link is pasted.

paste-title = Uw VPN-profiel importeren
paste-heading = Plak de link die u hebt ontvangen
paste-lead = U krijgt uw VPN-profiel via een link van uw beheerder.
paste-wrong = Dit is niet zo’n link. Kopieer hem volledig en probeer het opnieuw.
paste-label = Link
paste-continue = Doorgaan

## The pages of refusals: a title, and its text.

try-again = Opnieuw proberen
valid-on = Hij wordt geldig op { $date }, { $relative }.
expired-on = Hij is verlopen op { $date }, { $relative }.
not-found = Link niet gevonden
not-found-text = Bij het kopiëren is mogelijk een deel van de link verloren gegaan. Open hem opnieuw vanuit uw bericht of vraag uw beheerder om een nieuwe.
open-itself = Open de link zelf
open-itself-text = Een andere website heeft dit verzoek gestart, daarom is het geweigerd. Wilt u het profiel, open dan de link vanuit uw bericht.
whole-file = Download het hele bestand
whole-file-text = Het profiel wordt niet in delen geleverd. Verwijder het onvolledige bestand en download het opnieuw.
too-many = Te veel verzoeken
too-many-text =
    { $count ->
        [one] Er kwamen te veel verzoeken van uw netwerk. Wacht { $count } seconde en probeer het opnieuw.
       *[other] Er kwamen te veel verzoeken van uw netwerk. Wacht { $count } seconden en probeer het opnieuw.
    }
bad-proxy = Server niet goed ingesteld
bad-proxy-text = Een proxy heeft uw adres niet doorgegeven, of deze server ziet uw apparaat aan voor een proxy. Meld het uw beheerder.
unreadable-address-text = De proxy heeft uw adres doorgegeven in een vorm die deze server niet kan lezen. Meld het uw beheerder.
taken-for-proxy-text = Deze server ziet uw adres aan voor dat van een van zijn eigen proxy’s. Meld het uw beheerder.
bad-request = Verzoek geweigerd
bad-request-text = Deze server kan zo’n verzoek niet beantwoorden. Open de link vanuit uw bericht.
incomplete = Verzoek onvolledig
incomplete-text = De verbinding was te traag of is verbroken.
no-page = Pagina niet gevonden
no-page-text = Deze pagina bestaat niet. Open de link vanuit uw bericht.
not-yet = Deze link is nog niet geldig
not-yet-text = Open hem dan opnieuw.
expired = Deze link is verlopen
ask-for-new = Vraag uw beheerder om een nieuwe.
later = Probeer het later opnieuw
later-text = De klok van deze server loopt mogelijk verkeerd, dus hij weet niet of deze link nu geldig is. Houdt het aan, meld het dan uw beheerder.
network = Niet geldig vanaf uw netwerk
network-text = Deze link werkt alleen vanaf bepaalde netwerken, zoals dat van kantoor. Open hem daar of vraag het uw beheerder.
revoked = Deze link is ingetrokken
invalid = Deze link is niet meer geldig
before-ledger-text = Hij is uitgegeven voordat deze server het gebruik ging tellen. Vraag uw beheerder om een nieuwe.
not-permitted = Niet toegestaan
not-permitted-text = Deze link is voor een profiel zonder wachtwoord (autologin), dat deze gebruiker niet mag hebben. Vraag het uw beheerder.
no-profile = Profiel niet beschikbaar
no-profile-text = De link is geldig, maar het profiel is nu niet beschikbaar. Vraag het uw beheerder.
profile-revoked = Het profiel van deze link is ingetrokken
used-up = Deze link is verbruikt
used-up-text = Het profiel is zo vaak gedownload als de link toestaat. Vraag uw beheerder om een nieuwe link. Hebt u het niet zelf gedownload, meld dat dan.
expired-used-text = Het profiel is gedownload voordat de link verliep. Hebt u het niet zelf gedownload, meld dat dan aan uw beheerder.
revoked-used-text = Het profiel is gedownload voordat de link werd ingetrokken. Hebt u het niet zelf gedownload, meld dat dan aan uw beheerder.
file-still-works = Als u het bestand hebt gedownload, werkt het nog steeds. U hebt de link niet meer nodig.
file-import = Als u het bestand hebt gedownload, importeert u het zo.
not-repeatable = Deze download kan niet worden herhaald
not-repeatable-text = De link kan opnieuw worden gebruikt. Ga door om het profiel nog eens te downloaden.
repeat-ended = De mogelijkheid om de download te herhalen is vervallen.
repeat-revoked = Het apparaat van deze download is ingetrokken.
shortly = Probeer het zo opnieuw
shortly-text = De server kan op dit moment geen profielen leveren.
unfinished-text = De server was niet op tijd klaar.

## The sheet.

sheet-title = VPN voor { $user }
sheet-install = Installeer <b>OpenVPN Connect</b> op uw apparaat.
sheet-scan = Scan de code met de camera van het apparaat.
sheet-step-password = Maak verbinding met uw wachtwoord.
sheet-step-none = Maak verbinding. Er is geen wachtwoord nodig, dus beveilig het apparaat goed.
sheet-step-connect = Maak verbinding.
sheet-step-name = Maak verbinding met uw gebruikersnaam en wachtwoord.
valid-for = Geldig voor
uses =
    { $count ->
        [one] één import of download
       *[other] { $count } imports of downloads
    }
any-uses = een onbeperkt aantal imports
sheet-code = QR-code die het profiel van { $user } importeert
sheet-type = Geen camera? Typ dit desnoods in de browser van het apparaat:
sheet-batch = reeks { $batch }
