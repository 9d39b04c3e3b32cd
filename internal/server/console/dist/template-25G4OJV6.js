import{a,b,c}from"./chunk-QL5C5DVG.js";import"./chunk-IDFOUTKZ.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
