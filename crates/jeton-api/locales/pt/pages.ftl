### Portuguese (Brazil): the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $day } de { $month } de { $year }, { $time } { $zone }
month =
    { $number ->
        [1] janeiro
        [2] fevereiro
        [3] março
        [4] abril
        [5] maio
        [6] junho
        [7] julho
        [8] agosto
        [9] setembro
        [10] outubro
        [11] novembro
       *[12] dezembro
    }
in-span = em { $span }
span-ago = há { $span }
under-a-minute = menos de um minuto
two-units = { $large } e { $small }
days =
    { $count ->
        [one] { $count } dia
       *[other] { $count } dias
    }
hours =
    { $count ->
        [one] { $count } hora
       *[other] { $count } horas
    }
minutes =
    { $count ->
        [one] { $count } minuto
       *[other] { $count } minutos
    }
seconds =
    { $count ->
        [one] { $count } segundo
       *[other] { $count } segundos
    }

## On all pages.

contact = Dúvidas? Contato: { $contact }
dont-share = Qualquer pessoa com este link pode usá-lo. Não o compartilhe.
nothing-used = Nenhum uso foi consumido.

## The page of a link.

share-title = Perfil de VPN de { $user }
share-lead = O OpenVPN usa este arquivo para conectar você à sua rede.
in-app = <b>Abra primeiro esta página no seu navegador</b>, como o Chrome ou o Safari: procure “Abrir no navegador” no menu. Este aplicativo pode não salvar o arquivo, e o link ficaria esgotado.
sign-in = Acesso
kind-user-locked = Perfil vinculado ao usuário
kind-autologin = Perfil de login automático
kind-server-locked = Perfil vinculado ao servidor
asks-password = Com sua senha
asks-nothing = Sem senha
asks-passphrase = Com a frase secreta da sua chave
asks-name = Nome e senha
about-password = Ele é só para este usuário e pede a senha ao conectar.
about-nothing = Ele é só para este usuário e conecta sem senha, então guarde-o só para você.
about-passphrase = Ele é só para este usuário e pede a frase secreta da chave ao conectar.
about-name = Ele serve para todos os usuários deste servidor e pede nome e senha ao conectar.
uses-left = Usos restantes
uses-unit =
    { $count ->
        [one] importação ou download
       *[other] importações ou downloads
    }
unlimited = Ilimitados
until-it-expires = até expirar
expires = O link expira
profile-valid-until = Depois de importado, o perfil é válido até { $date }.
works-from = Funciona em
this-network-only = somente nesta rede
needs = Requer
others-reject = os outros rejeitam o arquivo
or = ou
on-windows = no Windows
except-on-windows = exceto no Windows
share-install = Instale o { $app }, se ainda não o tiver.
share-add = Adicione seu perfil:
share-connect = Ative a VPN no aplicativo.
import = Importar no OpenVPN Connect
download = Baixar o arquivo
spends-last = Importar ou baixar esgota o link. Ver esta página, não.
spends-one = Cada importação ou download consome um uso. Ver esta página, não.
spends-nothing = Ver esta página não consome nada.
rejected-option = Os aplicativos de VPN atuais rejeitam este perfil porque ele contém uma opção que não aceitam. Avise o seu administrador antes de baixá-lo.
needs-tap = Esta VPN usa TAP, que não funciona em celulares, tablets nem no OpenVPN Connect. Abra este link em um computador com o OpenVPN 2.
no-network-manager = No Linux, as configurações de rede (NetworkManager) não conseguem importar este arquivo. Use { $command }
from-url = Seu aplicativo de VPN pede uma URL?
from-url-how = Cole este endereço em “Importar de URL”. Não o envie a ninguém: abri-lo consome um uso.
from-url-name = O OpenVPN GUI também pede um nome de usuário: digite qualquer nome.
scan-title = Para o seu celular
scan-code = Código QR que importa este perfil no OpenVPN Connect
scan-how = Leia este código com a câmera de um dispositivo que tenha o OpenVPN Connect instalado.
page-in-client = Este link é uma página da web, não o perfil. Abra-o em um navegador: a página tem o arquivo e o endereço para importar de URL.

## The page after the button.

download-title = Seu perfil de VPN
download-heading = Seu perfil está sendo baixado
download-lead = É um arquivo cujo nome termina em { $ending }. Em seguida:
android-install = Instale o <a>OpenVPN Connect</a> pelo Google Play.
android-open = Abra o arquivo nos seus downloads. Se nada acontecer, abra o OpenVPN Connect e escolha <b>Upload File</b>.
chromebook-open = Abra o aplicativo, escolha <b>Upload File</b> e selecione o arquivo nos seus downloads.
phone-add = Toque em <b>Add</b> e depois no botão ao lado do perfil.
ios-install = Instale o <a>OpenVPN Connect</a> pela App Store.
ios-open = Abra o arquivo em <b>Arquivos</b>, toque no botão de compartilhar e escolha <b>OpenVPN</b>.
windows-install = Instale o <a>OpenVPN Connect</a> ou o cliente OpenVPN.
windows-open = Clique duas vezes no arquivo para importá-lo. No cliente OpenVPN, clique com o botão direito no ícone ao lado do relógio e escolha <b>Importar</b>.
desktop-connect = Escolha <b>Conectar</b> (Connect).
macos-install = Instale o <a>OpenVPN Connect</a> ou o { $app }.
macos-open = Clique duas vezes no arquivo para importá-lo. Em um iPad, abra-o em <b>Arquivos</b>, toque no botão de compartilhar e escolha <b>OpenVPN</b>.
linux-settings = Abra as configurações de rede e adicione uma VPN <b>de um arquivo</b>.
linux-command = Se o arquivo for recusado, ou sem ambiente gráfico: { $command }
other-install = Instale o <a>OpenVPN Connect</a> no dispositivo que vai se conectar.
other-open = Abra o arquivo com ele.
download-again = Se o download não começou ou foi interrompido, <a>baixe de novo</a>.
download-begun = Você iniciou este download há pouco. Se o arquivo não chegou, baixe de novo.
free-repeat = Ao repetir este download, você recebe o mesmo perfil e não consome outro uso. Essa possibilidade termina { $relative }.
download-once-more = Baixar o arquivo de novo
download-for-another = Baixar para outro dispositivo
has-private-key = O arquivo contém sua chave privada. Não o compartilhe.

## The page where a link is pasted.

paste-title = Importe seu perfil de VPN
paste-heading = Cole o link que você recebeu
paste-lead = Seu perfil de VPN chega por um link enviado pelo seu administrador.
paste-wrong = Este não é um link desse tipo. Copie-o inteiro e tente de novo.
paste-label = Link
paste-continue = Continuar

## The pages of refusals: a title, and its text.

try-again = Tentar de novo
valid-on = Ele passa a valer em { $date }, { $relative }.
expired-on = Ele expirou em { $date }, { $relative }.
not-found = Link não encontrado
not-found-text = Parte do link pode ter se perdido na cópia. Abra-o de novo pela mensagem recebida ou peça um novo ao seu administrador.
open-itself = Abra o link diretamente
open-itself-text = Outro site iniciou esta solicitação, por isso ela foi recusada. Se quiser o perfil, abra o link pela mensagem recebida.
whole-file = Baixe o arquivo inteiro
whole-file-text = O perfil não é entregue em partes. Apague o arquivo incompleto e baixe-o de novo.
too-many = Solicitações demais
too-many-text =
    { $count ->
        [one] Chegaram solicitações demais da sua rede. Aguarde { $count } segundo e tente de novo.
       *[other] Chegaram solicitações demais da sua rede. Aguarde { $count } segundos e tente de novo.
    }
bad-proxy = Servidor mal configurado
bad-proxy-text = Ou um proxy não repassou seu endereço, ou este servidor confunde seu dispositivo com um proxy. Avise seu administrador.
unreadable-address-text = O proxy repassou seu endereço em um formato que este servidor não consegue ler. Avise seu administrador.
taken-for-proxy-text = Este servidor confunde seu endereço com o de um dos proxies dele. Avise seu administrador.
bad-request = Solicitação recusada
bad-request-text = Este servidor não pode responder a essa solicitação. Abra o link pela mensagem recebida.
incomplete = Solicitação incompleta
incomplete-text = A conexão estava lenta demais ou caiu.
no-page = Página não encontrada
no-page-text = Esta página não existe. Abra o link pela mensagem recebida.
not-yet = Este link ainda não é válido
not-yet-text = Abra-o de novo nesse momento.
expired = Este link expirou
ask-for-new = Peça um novo ao seu administrador.
later = Tente mais tarde
later-text = O relógio deste servidor pode estar errado, então ele não sabe se o link é válido agora. Se persistir, avise seu administrador.
network = Não é válido na sua rede
network-text = Este link só funciona em certas redes, como a do escritório. Abra-o lá ou fale com seu administrador.
revoked = Este link foi revogado
invalid = Este link não é mais válido
before-ledger-text = Ele foi emitido antes de este servidor começar a contar os usos. Peça um novo ao seu administrador.
not-permitted = Não permitido
not-permitted-text = Este link é de um perfil que conecta sem senha (login automático), que este usuário não pode ter. Fale com seu administrador.
no-profile = Perfil indisponível
no-profile-text = O link é válido, mas o perfil não está disponível no momento. Fale com seu administrador.
profile-revoked = O perfil deste link foi revogado
used-up = Este link está esgotado
used-up-text = O perfil já foi baixado tantas vezes quanto o link permite. Peça um novo link ao seu administrador. Se não foi você quem baixou, avise-o.
expired-used-text = O perfil foi baixado antes de o link expirar. Se não foi você quem baixou, avise o seu administrador.
revoked-used-text = O perfil foi baixado antes de o link ser revogado. Se não foi você quem baixou, avise o seu administrador.
file-still-works = Se você já baixou o arquivo, ele continua funcionando. Você não precisa mais do link.
file-import = Se você já baixou o arquivo, veja como importá-lo.
not-repeatable = Este download não pode ser repetido
not-repeatable-text = O link pode ser usado de novo. Continue para baixar o perfil mais uma vez.
repeat-ended = A possibilidade de repetir o download terminou.
repeat-revoked = O dispositivo deste download foi revogado.
shortly = Tente de novo em instantes
shortly-text = O servidor não pode entregar perfis no momento.
unfinished-text = O servidor não terminou a tempo.

## The sheet.

sheet-title = VPN de { $user }
sheet-install = Instale o <b>OpenVPN Connect</b> no seu dispositivo.
sheet-scan = Leia o código com a câmera do dispositivo.
sheet-step-password = Conecte-se com sua senha.
sheet-step-none = Conecte-se. Não é preciso senha, então proteja o dispositivo.
sheet-step-connect = Conecte-se.
sheet-step-name = Conecte-se com seu nome de usuário e sua senha.
valid-for = Válido para
uses =
    { $count ->
        [one] uma importação ou download
       *[other] { $count } importações ou downloads
    }
any-uses = qualquer número de importações
sheet-code = Código QR que importa o perfil de { $user }
sheet-type = Sem câmera? Em último caso, digite isto no navegador do dispositivo:
sheet-batch = lote { $batch }
